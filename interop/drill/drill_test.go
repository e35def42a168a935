//go:build interop && linux

package drill

import (
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"kstorage/interop/sweep"
)

var (
	firstSeed = flag.Int("seed", 0, "the first seed of TestDrill")
	seedCount = flag.Int("seeds", 30, "how many seeds TestDrill runs")
)

// TestThreeCombinedNodes is the commonest small cluster. It loses two machines, and the survivor is killed, so it
// registers as unclean. An election among all replicas would then choose an empty one.
func TestThreeCombinedNodes(t *testing.T) {
	run(t, plan{
		shape:    shape{layout: combined, release: withELR},
		accident: accident{sites: []int{2, 3}, loss: wholeMachine, roles: bothRoles, timing: atOnce},
	})
}

const replay = "replay: INTEROP_ALL=1 go test -tags interop ./interop/drill -run TestDrill -seed=%d -seeds=1"

// TestDrill runs the plans of a range of seeds.
func TestDrill(t *testing.T) {
	sweep.Only(t)
	for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Cleanup(func() {
				if t.Failed() && !inNamespaces() {
					t.Logf(replay, seed)
				}
			})
			run(t, planOf(seed))
		})
	}
}

// drill is one run of a plan.
type drill struct {
	*testing.T
	plan
	began      time.Time
	transcript io.Writer
	machines   []*machine // the node with the id n runs on machines[n-1]
	restarted  []*machine // they have crashed in the accident, and started at boot

	electWasInterrupted bool // so the replicas may have another order
}

func run(t *testing.T, p plan) {
	if !inNamespaces() {
		runInNamespaces(t, p)
		return
	}
	d := &drill{T: t, plan: p, began: time.Now()}
	d.transcript = io.MultiWriter(t.Output(), d.createLog("transcript"))
	d.note("plan: %v", p)
	d.boot()
	producer := d.startProducer()
	producer.awaitRecords()
	producer.throttle()
	if d.moves {
		producer.startMove()
	}
	kept := d.strike(producer)
	o := newOperator(d)
	o.repair()
	d.checkCluster()
	o.pasteOldConfirmations()
	producer.checkRecords(kept)
	if d.moves {
		producer.checkMove(kept.moved)
	}
}

// note adds to the transcript.
func (d *drill) note(format string, args ...any) {
	fmt.Fprintf(d.transcript, "[%s %3.0fs] %s\n",
		time.Now().Format(time.TimeOnly), time.Since(d.began).Seconds(), fmt.Sprintf(format, args...))
}

func (d *drill) createLog(name string) *os.File {
	file, err := os.Create(filepath.Join(logs, name+".log"))
	d.must(err)
	return file
}

func (d *drill) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

// shell runs a script outside the machines.
func (d *drill) shell(script string, args ...string) {
	d.Helper()
	out, err := exec.Command("sh", append([]string{"-euc", script, "sh"}, args...)...).CombinedOutput()
	if err != nil {
		d.Fatalf("%s %q: %v: %s", script, args, err, out)
	}
}

// waitLimit ends each wait. Only a drill that fails waits that long, also on a busy machine.
const waitLimit = 6 * time.Minute

// await repeats a check until it passes.
func (d *drill) await(what string, ok func() bool) {
	d.Helper()
	d.awaitWithin(waitLimit, what, ok)
}

func (d *drill) awaitWithin(limit time.Duration, what string, ok func() bool) {
	d.Helper()
	for deadline := time.Now().Add(limit); !ok(); time.Sleep(500 * time.Millisecond) {
		if time.Now().After(deadline) {
			d.Fatalf("not within %v: %s", limit, what)
		}
	}
}
