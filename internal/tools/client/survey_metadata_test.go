package client

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/tools/election"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// pacedClient returns a client whose leader sends one of its six batches for each Fetch, unless before fails.
func pacedClient(m *model, before func(offset int64) error) *Cluster {
	nodes := m.network()
	apis := slices.Concat(quorumAPIs, []int16{int16(kmsg.Fetch), int16(kmsg.DescribeConfigs)})
	nodes["c1:1"] = speaks(m.t, apis, func(request kmsg.Request) (kmsg.Response, error) {
		q, isFetch := request.(*kmsg.FetchRequest)
		if !isFetch {
			time.Sleep(time.Millisecond)
			return m.respond(1, request)
		}
		offset := q.Topics[0].Partitions[0].FetchOffset
		return raftrpc.EncodeResponse(q, &raft.FetchResponse{}, m.batches()[offset], nil), before(offset)
	})
	return m.client(nodes, "c1:1")
}

func TestElectionsReadEachRecordOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t)
		var fetches atomic.Int64
		c := pacedClient(m, func(int64) error {
			fetches.Add(1)
			return nil
		})
		c.options.OnProgress = func(text string) { t.Errorf("a quick read shows %q", text) }
		e := c.Elections()
		for _, minISR := range []string{"", "2"} {
			m.topicMinISR = minISR // the second one appends a record
			if _, err := e.Survey(t.Context(), election.Lost{}); err != nil {
				t.Fatal(err)
			}
			found, err := e.Look(t.Context(), []election.Key{{Topic: "t", TopicID: uuid.UUID{1}}})
			if err != nil || len(found) != 1 {
				t.Fatal(found, err)
			}
			if got, want := int(fetches.Load()), len(m.batches()); got != want {
				t.Errorf("%d fetches for %d batches", got, want)
			}
		}
	})
}

func TestTimeoutSaysHowMuchWasRead(t *testing.T) {
	const half = "the client has read the metadata log up to offset 3 of 6 from node 1 at c1:1"
	for name, test := range map[string]struct {
		timeout              time.Duration
		sends                int64
		progress, where, fix string
	}{
		"slow link": {3500 * time.Millisecond, 6, "Fetching the log: 50%", half, fixWaitLonger},
		"leader hangs": {10 * time.Second, 3, "Fetching the log: 50%", half + ", and has waited 7s for more",
			"check that node and the network; " + fixWaitLonger},
		"just after the read": {6005 * time.Millisecond, 6, "Fetching the log: 100%",
			"the client has read all of the metadata in 6s, which left too little time to check the nodes", fixWaitLonger},
	} {
		synctest.Test(t, func(t *testing.T) {
			defer time.Sleep(time.Second) // for the leader's last response
			c := pacedClient(newModel(t), func(offset int64) error {
				if offset >= test.sends {
					return errSilent
				}
				time.Sleep(time.Second)
				return nil
			})
			c.options.Settings.Timeout = test.timeout
			var shown []string
			c.options.OnProgress = func(text string) { shown = append(shown, text) }
			_, err := c.Elections().Survey(t.Context(), election.Lost{})
			p, isProblem := errors.AsType[*problem.Problem](err)
			if !isProblem || p.Where != test.where || p.Fix != test.fix || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s: %#v", name, err)
			}
			if last := shown[max(len(shown)-2, 0):]; !slices.Equal(last, []string{test.progress, ""}) {
				t.Errorf("%s: the progress was %q", name, shown)
			}
		})
	}
}

func TestTimeoutBeforeTheFirstRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := pacedClient(newModel(t), func(int64) error { return errSilent })
		c.options.Settings.Timeout = 3 * time.Second
		_, err := c.Elections().Survey(t.Context(), election.Lost{})
		const want = "the first part of the metadata has not arrived from node 1 at c1:1 within 3s"
		if p, isProblem := errors.AsType[*problem.Problem](err); !isProblem || p.Where != want {
			t.Errorf("%#v", err)
		}
	})
}

func TestTimeoutInASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		position := readPosition{part: remote.SnapshotPart, done: 3 << 19, total: 100 << 20, at: time.Now()}
		const want = "the client has read 1.5 of 100.0 MiB of the metadata snapshot from node 1 at c1:1"
		if got := position.interrupted(Node{ID: 1, Address: "c1:1"}); got.text != want {
			t.Error(got)
		}
	})
}

func TestTimeoutInALaterReadKeepsTheReasonOfTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t)
		c := pacedClient(m, func(offset int64) error {
			if offset >= 6 {
				return errSilent
			}
			return nil
		})
		c.options.Settings.Timeout = 20 * time.Second
		c.deadline = time.Now().Add(c.options.Settings.Timeout)
		pending := func(*health.View) string {
			m.topicMinISR = "2" // appends a record
			return "a voter lags"
		}
		_, _, err := Survey{Registrations: true, Pending: pending}.Run(t.Context(), c)
		if p, isProblem := errors.AsType[*problem.Problem](err); !isProblem || p.Where != "last error: a voter lags" {
			t.Errorf("%#v", err)
		}
	})
}
