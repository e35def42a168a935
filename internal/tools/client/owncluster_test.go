package client

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/config/addressing"
	"kstorage/internal/testing/shipped"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// loneController is the only voter of a cluster.
type loneController struct {
	clusterID  string
	port       int32
	leaderless bool
	updates    int
}

func (c *loneController) serve(t *testing.T) server {
	return speaks(t, controllerAPIs, func(q kmsg.Request) (kmsg.Response, error) {
		switch q.(type) {
		case *kmsg.DescribeClusterRequest:
			r := clusterOf(1)
			r.ClusterID = c.clusterID
			r.EndpointType = int8(remote.Controller)
			r.Brokers = []kmsg.DescribeClusterResponseBroker{{NodeID: 1, Host: "localhost", Port: c.port}}
			if c.leaderless {
				r.ControllerID = -1
			}
			return r, nil
		case *kmsg.DescribeQuorumRequest:
			if c.leaderless {
				return quorumOf(-1, kerr.NotLeaderForPartition.Code), nil
			}
			return quorumOf(1, 0), nil
		case *kmsg.UpdateFeaturesRequest:
			c.updates++
		}
		return q.ResponseKind(), nil
	})
}

// clientOfFile returns the client of --config. Each of metaFiles is the meta.properties of a log directory, or "".
func clientOfFile(t *testing.T, nodes network, file shipped.File, metaFiles ...string) *Cluster {
	var dirs []string
	for _, text := range metaFiles {
		dir := t.TempDir()
		dirs = append(dirs, dir)
		if text == "" {
			continue
		}
		if err := os.WriteFile(filepath.Join(dir, "meta.properties"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	text := file.With("log.dirs=" + strings.Join(dirs, ",")).String()
	conf, err := config.Parse(config.Input{File: "F", Content: []byte(text), Lenient: true}, nil)
	if err != nil {
		t.Fatal(err)
	}
	o := Options{Controllers: true, Settings: DefaultSettings(), Dial: nodes.dial, OnWait: func(string) {}}
	c := NewClusterOfNode(o, conf)
	t.Cleanup(c.Close)
	return c
}

func metaOf(nodeID int, clusterID string) string {
	return fmt.Sprintf("version=1\nnode.id=%d\ncluster.id=%s\n", nodeID, clusterID)
}

var movedController = shipped.Controller.With(
	"listeners=CONTROLLER://:9193", "advertised.listeners=CONTROLLER://localhost:9193")

// The first cluster is at the shipped address, and the second one at port 9193.
func TestUpdateGoesToTheClusterOfTheNode(t *testing.T) {
	type state int // of the second cluster
	const (
		runs state = iota
		isDown
		hangs
		hasNoLeader
	)
	const refusal = "localhost:9093 belongs to the cluster first, which is not the node's cluster"
	own := []string{metaOf(1, "second")}
	none := []string{""}
	static := movedController.With("controller.quorum.voters=1@localhost:9193")
	bothListed := shipped.Broker.With("controller.quorum.bootstrap.servers=localhost:9093,localhost:9193")
	for name, c := range map[string]struct {
		file   shipped.File
		meta   []string
		second state
		want   string // the cluster that gets the update, or else a part of the error
	}{
		"as shipped":                {shipped.Server, []string{metaOf(1, "first")}, runs, "first"},
		"list left":                 {movedController, own, runs, "second"},
		"list left, static":         {static, own, runs, "second"},
		"list and advertised left":  {shipped.Controller.With("listeners=CONTROLLER://:9193"), none, runs, "second"},
		"list left, no file":        {movedController, none, runs, "second"},
		"the node is down":          {movedController, own, isDown, refusal},
		"its first disk is new":     {movedController, []string{"", metaOf(1, "second")}, isDown, refusal},
		"no file, and it hangs":     {movedController, none, hangs, "localhost:9193: no response in time"},
		"no file, and no leader":    {movedController, none, hasNoLeader, "localhost:9193 knows no active controller"},
		"a broker":                  {shipped.Broker, []string{metaOf(2, "second")}, runs, refusal},
		"a broker that lists both":  {bothListed, []string{metaOf(2, "second")}, runs, "second"},
		"it has joined the first":   {movedController, []string{metaOf(1, "first")}, isDown, "first"},
		"it is to join the first":   {movedController, none, isDown, "first"},
		"down, and unreadable":      {movedController, []string{"version=x\n"}, isDown, "localhost:9193: connection refused"},
		"down, static, no file":     {static, none, isDown, "localhost:9193: connection refused"},
		"unreadable, and it runs":   {movedController, []string{"version=x\n"}, runs, "second"},
		"a file without cluster id": {shipped.Broker, []string{"version=2\nnode.id=2\n"}, runs, "first"},
		"a corrupt file":            {shipped.Broker, []string{"version=x\n"}, runs, "first"},
		"the file of another node":  {shipped.Broker, []string{metaOf(7, "second")}, runs, "first"},
	} {
		synctest.Test(t, func(t *testing.T) {
			first := &loneController{clusterID: "first", port: 9093}
			second := &loneController{clusterID: "second", port: 9193, leaderless: c.second == hasNoLeader}
			nodes := network{addressing.Shipped: first.serve(t), "localhost:9193": second.serve(t)}
			switch c.second {
			case isDown:
				delete(nodes, "localhost:9193")
			case hangs:
				nodes["localhost:9193"] = func([]byte) []byte { return silence }
			}
			start := time.Now()
			cluster := clientOfFile(t, nodes, c.file, c.meta...)
			_, err := cluster.Features().Update(t.Context(), groupVersion, Upgrade, false)
			updated := strings.Repeat("first", first.updates) + strings.Repeat("second", second.updates)
			if slices.Contains([]string{"first", "second"}, c.want) {
				if err != nil || updated != c.want || time.Since(start) > 0 {
					t.Errorf("%s: updated %q after %v: %v", name, updated, time.Since(start), err)
				}
			} else if err == nil || updated != "" || !strings.Contains(reasons(err), c.want) {
				t.Errorf("%s: updated %q: %v", name, updated, err)
			}
		})
	}
}

// Nothing listens at the shipped address, or another cluster does.
func TestShippedListGetsNoWarning(t *testing.T) {
	dynamic := shipped.Controller.With("listeners=CONTROLLER://:1", "advertised.listeners=CONTROLLER://c1:1")
	static := dynamic.With("controller.quorum.voters=1@c1:1,2@c2:1,3@c3:1")
	for i, file := range []shipped.File{dynamic, static} {
		for _, otherRuns := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				m := newModel(t)
				m.static = i == 1
				nodes := m.network()
				if otherRuns {
					nodes[addressing.Shipped] = (&loneController{clusterID: "first", port: 9093}).serve(t)
				}
				c := clientOfFile(t, nodes, file, metaOf(1, clusterOf(1).ClusterID))
				v, err := HealthQuestion{}.Ask(t.Context(), c)
				if err != nil || !v.Good || len(v.Warnings) > 0 {
					t.Errorf("static %v, other cluster %v: %v, %+v", m.static, otherRuns, err, v)
				}
			})
		}
	}
}

// Controller 1 is stopped, and its directory has another cluster id than the other voters.
func TestOnlyAnotherClusterID(t *testing.T) {
	file := shipped.Controller.With("controller.quorum.bootstrap.servers=c1:1,c2:1,c3:1")
	for _, waits := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			nodes := newModel(t).network()
			delete(nodes, "c1:1")
			v, err := HealthQuestion{Wait: waits}.Ask(t.Context(), clientOfFile(t, nodes, file, metaOf(1, "leftover")))
			p, isProblem := errors.AsType[*problem.Problem](err)
			if v.Good || !isProblem || len(problem.All(err)) != 1 {
				t.Fatalf("%+v: %v", v, err)
			}
			text := v.Status.Reason + p.Error() + p.Fix
			for part, count := range map[string]int{
				"c2:1, c3:1 belong to the cluster": 1, "formatted with another cluster id": 1, "leader": 0, "c1:1": 0,
			} {
				if strings.Count(text, part) != count {
					t.Errorf("want %q %d times in %s", part, count, text)
				}
			}
		})
	}
}

func TestWaitForOwnClusterBesideAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		second := &loneController{clusterID: "second", port: 9193}
		closes := func([]byte) []byte { return nil }
		nodes := network{
			addressing.Shipped: (&loneController{clusterID: "first", port: 9093}).serve(t),
			"localhost:9193":   until(time.Now().Add(2*time.Second), closes, second.serve(t)),
		}
		file := shipped.Broker.With("controller.quorum.bootstrap.servers=localhost:9093,localhost:9193")
		c := clientOfFile(t, nodes, file, metaOf(2, "second"))
		if _, err := c.Features().Update(t.Context(), groupVersion, Upgrade, false); err != nil || second.updates != 1 {
			t.Errorf("%d updates: %v", second.updates, err)
		}
	})
}

func TestStoredClusterIDHasAbsolutePath(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("meta.properties", []byte(metaOf(1, "first")), 0o600); err != nil {
		t.Fatal(err)
	}
	id, file := storedClusterID(&config.Config{NodeID: 1, MetadataLogDir: "."})
	if id != "first" || !filepath.IsAbs(file) {
		t.Errorf("%s has %q", file, id)
	}
}

// The node is stopped, and the controller at the shipped address has no leader.
func TestCensusAsksShippedListOfOwnCluster(t *testing.T) {
	for id, wantAsked := range map[string]bool{"first": true, "second": false} {
		synctest.Test(t, func(t *testing.T) {
			nodes := network{addressing.Shipped: (&loneController{clusterID: "first", port: 9093, leaderless: true}).serve(t)}
			c := clientOfFile(t, nodes, movedController, metaOf(1, id))
			HealthQuestion{}.Ask(t.Context(), c)
			isShipped := func(contact health.Contact) bool { return contact.Address == addressing.Shipped }
			if contacts := takeCensus(t.Context(), c).Contacts; slices.ContainsFunc(contacts, isShipped) != wantAsked {
				t.Errorf("a node of the cluster %s: %+v", id, contacts)
			}
		})
	}
}

func TestOutdatedAddressDoesNotHideOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := network{"c3:1": (&loneController{clusterID: "other"}).serve(t)}
		file := shipped.Controller.With("controller.quorum.bootstrap.servers=c1:1,c2:1,c3:1")
		_, err := HealthQuestion{}.Ask(t.Context(), clientOfFile(t, nodes, file, metaOf(1, "own")))
		if !strings.Contains(fmt.Sprint(err), "c1:1: connection refused; c2:1: connection refused") {
			t.Error(err)
		}
	})
}
