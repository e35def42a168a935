package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"testing"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/server/replica"
)

// TestShutdownFails: a node whose disk fails while it hands over does not end as if all were well.
func TestShutdownFails(t *testing.T) {
	reason := errors.New("the disk is gone")
	over := make(chan struct{})
	close(over)
	n := &node{
		Options:  Options{Log: slog.New(slog.DiscardHandler), Notify: func(string) {}},
		raftLoop: &raftLoop{box: newMailbox()},
	}
	for range 100 { // which of two channels a select takes is chance
		failed, fail := context.WithCancelCause(t.Context())
		fail(reason)
		if err := n.shutdown(failed, over, over); !errors.Is(err, reason) {
			t.Fatalf("it ends with %v", err)
		}
	}
}

// TestStoppingNodeIsNotReady: a broker that begins to stop before it is unfenced never reports readiness.
func TestStoppingNodeIsNotReady(t *testing.T) {
	notify := func(state string) { t.Errorf("it says %s", state) }
	n := &node{Options: Options{Log: slog.New(slog.DiscardHandler), Notify: notify}}
	n.views = viewsOf(replica.View{
		Leader: raft.LeaderChanged{LeaderID: 1}, CaughtUp: true, ClusterID: clusterA, Image: imageOf(t),
	})
	ctx, stop := context.WithCancel(t.Context())
	stop()
	n.waitReady(ctx)
}

// TestOpenListeners: the log names the listeners that any client on another machine can use.
func TestOpenListeners(t *testing.T) {
	for _, test := range []struct {
		hosts []string
		want  string
	}{
		{[]string{"127.0.0.1", "localhost"}, `^$`},
		{[]string{"127.0.0.1", "0.0.0.0", ""}, `^.*level=WARN .* listener=L1\n.*level=WARN .* listener=L2\n$`},
	} {
		var log bytes.Buffer
		n := newNode(Options{Log: slog.New(slog.NewTextHandler(&log, nil))})
		for i, host := range test.hosts {
			n.settings.Listeners = append(n.settings.Listeners, listen{Name: fmt.Sprint("L", i), Host: host})
		}
		err := n.bind()
		n.close()
		if err != nil || !regexp.MustCompile(test.want).Match(log.Bytes()) {
			t.Errorf("%q: %v\n%s", test.hosts, err, &log)
		}
	}
}

// viewsOf returns a Views that holds v.
func viewsOf(v replica.View) *replica.Views {
	views := &replica.Views{}
	views.Publish(v)
	return views
}
