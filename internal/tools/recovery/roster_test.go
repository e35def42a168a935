package recovery

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/testing/crashdisk"
	"kstorage/internal/tools/listener"
)

// callsOf returns the calls of brokers that have the log of bootstrapped.
func callsOf(brokers ...int32) Hearing {
	var calls []timedCall
	for _, id := range brokers {
		calls = append(calls, steadily(id, 1, 8)...)
	}
	return hearingOf(calls)
}

func (h *history) atLevel36() *history {
	return h.records(&record.FeatureLevel{Name: features.MetadataVersionName, FeatureLevel: 14})
}

// stepLines has one line for each step, with its command after a $.
func stepLines(p *Plan) string {
	var lines []string
	for _, s := range p.Steps {
		lines = append(lines, s.Text+" $"+s.Command)
	}
	return strings.Join(lines, "\n")
}

// stepsFromCopies recovers node 1, whose file is F, with the copies of other nodes.
func stepsFromCopies(t *testing.T, h *history, o Options, copied ...int) string {
	t.Helper()
	d := crashdisk.New()
	dirs := []string{h.store(d, 1)}
	for _, id := range copied {
		dirs = append(dirs, h.store(d, id))
	}
	o.Arguments = shell.Target{"--config", "F"}
	return stepLines(mustPlan(t, d, o, dirs...))
}

func requireSteps(t *testing.T, steps string, lines ...string) {
	t.Helper()
	if want := strings.Join(lines, ".*\n"); !regexp.MustCompile(want).MatchString(steps) {
		t.Errorf("got\n%s\nwant\n%s", steps, want)
	}
}

func TestElectionsPrecedeSilentBrokers(t *testing.T) {
	const (
		leads  = `Wait until it leads`
		wait   = `Wait until the running brokers .*status --bootstrap-server `
		elect  = `Before you start another broker.*\$kstorage elect `
		others = `Start the other brokers that have their disks\.`
		next   = `Give node`
	)
	for _, c := range []struct {
		name     string
		called   []int32
		lost     []int32
		combined int32 // a voter with its disk that is also a broker, or 0
		want     []string
	}{
		{name: "all run", called: []int32{4, 5}, want: []string{leads, next}},
		{name: "none runs", want: []string{leads, elect + "--config F", others, next}},
		{name: "one runs", called: []int32{5},
			want: []string{leads, wait + `b5:\S+ --brokers 1 `, elect + "--bootstrap-server b5:", others, next}},
		{name: "one runs, and one is lost", called: []int32{5}, lost: []int32{4},
			want: []string{leads, wait + `b5:\S+ --brokers 1 `, elect + "--bootstrap-server b5:", next}},
		{name: "all are lost", lost: []int32{4, 5},
			want: []string{leads, `Before .* one broker at a time, .* repeat .* elect --config F`, next}},
		{name: "the recovered node is a broker", combined: 1,
			want: []string{leads, wait + `b1:\S+ --brokers 1 `, elect + "--bootstrap-server b1:", others, next}},
		{name: "a broker returns as a voter", combined: 2, called: []int32{5},
			want: []string{"Start node 2", "On the machine", wait + `b2:\S+ --brokers 2 `, elect, others, next}},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := bootstrapped(t).broker(4).broker(5)
			copied := []int{4, 5}
			if c.combined != 0 {
				h.broker(c.combined)
			}
			if c.combined > 1 {
				copied = append(copied, int(c.combined))
			}
			o := optionsOf(1)
			o.IsBroker = c.combined == 1
			o.Lost = c.lost
			for _, id := range c.called {
				o.Heard.Fetchers = append(o.Heard.Fetchers, hearingOf(steadily(id, 1, h.next)).Fetchers...)
			}
			requireSteps(t, stepsFromCopies(t, h, o, copied...), c.want...)
		})
	}
}

// No partition has a second replica, so the steps have no election after which the brokers would start.
func TestSilentBrokersStartWithoutElections(t *testing.T) {
	const leads, next = "Wait until it leads", "Give node"
	for name, c := range map[string]struct {
		called []int32
		want   []string
	}{
		"none runs": {nil, []string{leads, "Start each of the brokers 4,5 that is stopped", next}},
		"one runs":  {[]int32{4}, []string{leads, "Start broker 5 if it is stopped", next}},
		"all run":   {[]int32{4, 5}, []string{leads, next}},
	} {
		t.Run(name, func(t *testing.T) {
			h := bootstrapped(t).records(&record.RemoveTopic{TopicID: topicID(7)})
			o := optionsOf(1)
			for _, id := range c.called {
				o.Heard.Fetchers = append(o.Heard.Fetchers, hearingOf(steadily(id, 1, h.next)).Fetchers...)
			}
			requireSteps(t, stepsFromCopies(t, h, o, 4, 5), c.want...)
		})
	}
}

func TestFormerBrokerIsNotSilent(t *testing.T) {
	o := optionsOf(1)
	o.Heard = callsOf(4, 5)
	h := bootstrapped(t).records(&record.RegisterBroker{BrokerID: 1, Fenced: true})
	if steps := stepsFromCopies(t, h, o); strings.Contains(steps, "kstorage elect") {
		t.Error(steps)
	}
}

func TestStepsAskNoControllerBelow37(t *testing.T) {
	const first = `Unless a broker runs, start only one .*Warning: .* --brokers 1 `
	asksController := regexp.MustCompile(`(?m)(status|elect) --config|--bootstrap-controller|--auto --config F$`)
	for name, h := range map[string]*history{
		"dynamic": bootstrapped(t),
		"static":  static(t, 1, 2, 3).topic(7),
	} {
		t.Run(name, func(t *testing.T) {
			h.broker(4).broker(5).atLevel36()
			o := optionsOf(1)
			o.StaticVoters = configured(1)
			o.Stopped = []int32{2, 3}
			silent := stepsFromCopies(t, h, o, 4, 5)
			requireSteps(t, silent, "Start node 1", first, "Before you start another", "Start the other brokers")
			withVoter := stepsFromCopies(t, h, o, 2, 4, 5)
			requireSteps(t, withVoter, first, "Start node 2")

			o.Lost = []int32{4, 5}
			lost := stepsFromCopies(t, h, o)
			requireSteps(t, lost, `Unless .* first format it: kstorage format .* --cluster-id `+clusterID)

			o.Lost = nil
			o.Heard = hearingOf(slices.Concat(steadily(4, 1, h.next), steadily(5, 1, h.next)))
			running := stepsFromCopies(t, h, o)
			requireSteps(t, running, "Start node 1", "Wait until it leads", "Give node 2")
			for _, steps := range []string{silent, withVoter, lost, running} {
				if asksController.MatchString(steps) {
					t.Error(steps)
				}
			}
		})
	}
}

func TestRepeatedRunKnowsTheRunningBrokers(t *testing.T) {
	for _, called := range [][]int32{nil, {4}, {4, 5}} {
		d := crashdisk.New()
		h := bootstrapped(t)
		own := h.store(d, 1)
		o := optionsOf(1)
		o.Heard = callsOf(called...)
		first := mustPlan(t, d, o, own, h.store(d, 4), h.store(d, 5))
		must(t, first.write(d))

		o.earlier = Compare([]*storedlog.Copy{readCopy(t, d, own)}, nil).readSummary(d, o)
		o.Heard = callsOf(5)
		if again := mustPlan(t, d, o, own); !slices.Equal(again.Steps, first.Steps) {
			t.Errorf("after calls of %v: got\n%s\nwant\n%s", called, stepLines(again), stepLines(first))
		}
	}
}

// The summary of an older release does not say which brokers ran, so only those count that call again.
func TestOlderSummaryShowsNoRunningBroker(t *testing.T) {
	d := crashdisk.New()
	own := bootstrapped(t).store(d, 1)
	o := optionsOf(1)
	o.Heard = callsOf(4, 5)
	first := mustPlan(t, d, o, own)
	must(t, first.write(d))
	put(t, d, path.Join(own, checkpoint.MetadataDir, keptName(first.header.LeaderEpoch), summaryName),
		[]byte(`{"voters":[{"nodeId":2,"addresses":["c2:9093"]}],"behind":null,"withDisk":null,"lost":null}`))

	o.earlier = Compare([]*storedlog.Copy{readCopy(t, d, own)}, nil).readSummary(d, o)
	requireSteps(t, stepLines(mustPlan(t, d, o, own)), "Wait until it leads", "Give node 2")
	o.Heard = Hearing{}
	requireSteps(t, stepLines(mustPlan(t, d, o, own)),
		"Wait until it leads", "Before you start another broker", "Start the other brokers", "Give node 2")
}

// afterRestartOf returns the calls of the brokers 4 and 5, of which these have restarted.
func afterRestartOf(restarted ...int32) Hearing {
	return hearingOf(changed(slices.Concat(steadily(4, 1, 8), steadily(5, 1, 8)), func(c *listener.Call) {
		id, _ := c.NodeID.Get()
		c.Restarted = slices.Contains(restarted, id)
	}))
}

func TestRestartedBrokersStopBeforeTheController(t *testing.T) {
	const (
		startsFirst = `^Start node 1, and leave the brokers running`
		startsNext  = `Start node 1, and leave any other broker running`
		leads       = `Wait until it leads`
		waitsForOne = `Wait until the running brokers .* --brokers 1 `
		elect       = `Before you start another broker`
		others      = `Start the other brokers`
	)
	earlyCalls := afterRestartOf(5)
	earlyCalls.add(fetchOf(5, 1, 8, 0).Call, clusterID, time.Unix(9, 0))
	only4 := Hearing{Fetchers: afterRestartOf(4).Fetchers[:1]}
	for _, c := range []struct {
		name      string
		heard     Hearing
		copied    []int
		lostDisks []int32
		restarted []int32 // in the plan
		silent    []int32 // in the plan
		want      []string
	}{
		{name: "none has restarted", heard: afterRestartOf(), want: []string{startsFirst, leads, "Give node"}},
		{name: "all have", heard: afterRestartOf(4, 5), restarted: []int32{4, 5},
			want: []string{"^Stop each of the brokers 4,5 that has restarted", startsNext, leads, elect, others}},
		{name: "one has", heard: afterRestartOf(5), restarted: []int32{5},
			want: []string{"^Stop broker 5 if it has restarted", startsNext, leads, waitsForOne, elect, others}},
		{name: "its last call does not show the restart", heard: earlyCalls, restarted: []int32{5},
			want: []string{"^Stop broker 5 if it has restarted"}},
		{name: "one is silent", heard: callsOf(4), copied: []int{5}, silent: []int32{5},
			want: []string{"^Stop broker 5 if it has restarted", startsNext, leads, waitsForOne, elect, others}},
		{name: "the last replica has restarted", heard: only4, lostDisks: []int32{5},
			want: []string{startsFirst, leads, waitsForOne, elect, "Give node"}},
		{name: "the last replica is silent", copied: []int{4}, lostDisks: []int32{5},
			want: []string{startsFirst, leads, elect, others}},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := crashdisk.New()
			dirs := []string{bootstrapped(t).store(d, 1)}
			for _, id := range c.copied {
				dirs = append(dirs, bootstrapped(t).store(d, id))
			}
			o := optionsOf(1)
			o.Heard = c.heard
			o.LostDisks = c.lostDisks
			p := mustPlan(t, d, o, dirs...)
			requireSteps(t, stepLines(p), c.want...)
			if !slices.Equal(p.Restarted, c.restarted) || !slices.Equal(p.Silent, c.silent) {
				t.Errorf("the plan names %v and %v", p.Restarted, p.Silent)
			}
		})
	}
}

// Broker 4 is stopped as the first run has said, and broker 5 restarts only then.
func TestRepeatedRunKnowsTheRestartedBrokers(t *testing.T) {
	d := crashdisk.New()
	own := bootstrapped(t).store(d, 1)
	o := optionsOf(1)
	o.Heard = afterRestartOf(4)
	must(t, mustPlan(t, d, o, own).write(d))

	o.earlier = Compare([]*storedlog.Copy{readCopy(t, d, own)}, nil).readSummary(d, o)
	o.Heard = Hearing{}
	requireSteps(t, stepLines(mustPlan(t, d, o, own)), "^Stop broker 4 if")
	o.Heard.Fetchers = afterRestartOf(5).Fetchers[1:]
	p := mustPlan(t, d, o, own)
	requireSteps(t, stepLines(p), "^Stop each of the brokers 4,5 ")
	if !slices.Equal(p.Restarted, []int32{5}) {
		t.Errorf("restarted: %v", p.Restarted)
	}
}
