package recovery

import (
	"cmp"
	"errors"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/testing/crashdisk"
)

// optionsAt are those of controller 1, with a host in its listener, and more lines in its file.
func optionsAt(t *testing.T, host string, lines ...string) Options {
	conf := configOf(t, slices.Concat([]string{"listeners=CONTROLLER://" + host + ":9093"}, lines)...)
	o := NewOptions(conf, voterAt(cmp.Or(strings.Trim(host, "[]"), "machine")))
	o.Arguments = shell.Target{"--config", "F"}
	return o
}

func voterAt(host string) raft.Voter {
	v := voterWith(1)
	v.Endpoints[0].Host = host
	return v
}

// recoverTwice returns the steps of a recovery with the copies of these nodes. A repeated run without them must have
// the same steps. If summary is not "", it replaces what the first run has stored.
func recoverTwice(t *testing.T, h *history, o Options, summary string, copied ...int) string {
	t.Helper()
	d := crashdisk.New()
	dirs := []string{h.store(d, 1)}
	for _, id := range copied {
		dirs = append(dirs, h.store(d, id))
	}
	first := mustPlan(t, d, o, dirs...)
	must(t, first.write(d))
	if summary != "" {
		replaceSummary(t, d, first, summary)
	}
	o.Heard = Hearing{}
	o.earlier = Compare([]*storedlog.Copy{readCopy(t, d, o.Directory)}, nil).readSummary(d, o)
	if again := mustPlan(t, d, o, o.Directory); !slices.Equal(again.Steps, first.Steps) {
		t.Errorf("a repeated run has\n%s\ninstead of\n%s", stepLines(again), stepLines(first))
	}
	return stepLines(first)
}

func replaceSummary(t *testing.T, d *crashdisk.Disk, written *Plan, summary string) {
	name := path.Join(written.logDir, keptName(written.header.LeaderEpoch), summaryName)
	must(t, d.Remove(name))
	put(t, d, name, []byte(summary))
}

func forbidSteps(t *testing.T, steps, pattern string) {
	t.Helper()
	if regexp.MustCompile(pattern).MatchString(steps) {
		t.Errorf("got\n%s\nwant no %s", steps, pattern)
	}
}

func TestStepsForTheAddress(t *testing.T) {
	for name, test := range map[string]struct {
		stored, configured string // the node has registered at c1
		heard              []int32
		copiesSnapshot     bool
		mayStop            string
	}{
		"the stored address":         {stored: "c1", configured: "c1"},
		"upper case":                 {stored: "c1", configured: "C1"},
		"the zeros of IPv6":          {stored: "fd00:0:0:0:0:0:0:1", configured: "[fd00::1]"},
		"an outdated registration":   {stored: "new1", configured: "new1"},
		"the stored machine name":    {stored: "machine"},
		"another machine name":       {stored: "c1", copiesSnapshot: true},
		"an IP address of Kafka 3.9": {stored: "10.0.0.1", configured: "c1", copiesSnapshot: true},
		"an added domain":            {stored: "c1", configured: "c1.lan", copiesSnapshot: true},
		"a dropped domain":           {stored: "k1.lan", configured: "K1", copiesSnapshot: true},
		"a name that begins alike":   {stored: "new", configured: "new1", copiesSnapshot: true, mayStop: "brokers 4,5"},
		"that of another voter":      {stored: "c1", configured: "c3", copiesSnapshot: true},
		"all brokers call":           {stored: "c1", configured: "new1", copiesSnapshot: true, heard: []int32{4, 5}},
		"no broker calls":            {stored: "c1", configured: "new1", copiesSnapshot: true, mayStop: "brokers 4,5"},
		"one broker calls": {
			stored: "c1", configured: "new1", copiesSnapshot: true, heard: []int32{4}, mayStop: "broker 5",
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := bootstrapped(t).voters(voterAt(test.stored), voterWith(2), voterWith(3)).controller(1)
			o := optionsAt(t, test.configured)
			o.Heard = callsOf(test.heard...)
			o.Stopped = []int32{3}
			steps := recoverTwice(t, h, o, "", 2, 4, 5)
			if test.mayStop != "" {
				requireSteps(t, steps, "On "+test.mayStop+", .* leads to new1:9093.* stop ", "Start node 1, and leave any other")
				requireSteps(t, steps, "Start the other brokers", "On node 3, .* leads to new1:9093", "Give node 3")
			} else {
				forbidSteps(t, steps, "On broker")
			}
			if test.copiesSnapshot {
				requireSteps(t, steps, `On node 2, .*\.checkpoint file from /n1/__cluster_metadata-0 `, "Start node 2 on its old")
				forbidSteps(t, steps, `On node 3.*checkpoint| on c\d`) // the log of node 3 was not passed, and may be newer
			} else {
				requireSteps(t, steps, "Start node 2 on c2")
				forbidSteps(t, steps, "checkpoint")
			}
		})
	}
}

// A node that has lost its partitions may have kept its log, and then still needs the snapshot.
func TestLostVoterWithACopyAtANewAddress(t *testing.T) {
	h := bootstrapped(t).voters(voterAt("c1"), voterWith(2), voterWith(3)).controller(1)
	o := optionsAt(t, "new1")
	o.LostDisks = []int32{2}
	o.Stopped = []int32{3}
	steps := recoverTwice(t, h, o, "", 2, 4, 5)
	requireSteps(t, steps, `On node 2, .*unless its log is intact.*\.checkpoint file`, "Give node 2 .*format --auto")
	forbidSteps(t, steps, "old disk")
}

// Node 1 has led for a moment, and has stored its new address only in its own log.
func TestEachVotersLogCounts(t *testing.T) {
	atLocalhost := func(id int) raft.Voter {
		v := voterWith(id)
		v.Endpoints[0].Host = "localhost"
		return v
	}
	alsoLocal := func(id int) raft.Voter {
		v := voterWith(id)
		second := atLocalhost(1).Endpoints[0]
		second.Listener = "LOCAL"
		v.Endpoints = append(v.Endpoints, second)
		return v
	}
	for name, test := range map[string]struct {
		behind         int    // the node that lacks the last voter set
		host           string // of node 1 in its log
		others         func(id int) raft.Voter
		copiesSnapshot bool
	}{
		"a voter lacks the address":      {2, "c1", voterWith, true},
		"a broker lacks it":              {4, "c1", voterWith, false},
		"a voter has only fallen behind": {2, "new1", voterWith, false},
		"two voters share an address":    {2, "new1", atLocalhost, true},
		"they share a second listener":   {2, "new1", alsoLocal, false},
	} {
		t.Run(name, func(t *testing.T) {
			d := crashdisk.New()
			h := bootstrapped(t).voters(voterAt(test.host), test.others(2), test.others(3))
			dirs := map[int]string{test.behind: h.store(d, test.behind)}
			h.voters(voterAt("new1"), test.others(2), test.others(3))
			for _, id := range []int{1, 2, 4, 5} {
				if id != test.behind {
					dirs[id] = h.store(d, id)
				}
			}
			steps := stepLines(mustPlan(t, d, optionsAt(t, "new1"), dirs[1], dirs[2], dirs[4], dirs[5]))
			if strings.Contains(steps, ".checkpoint") != test.copiesSnapshot {
				t.Error(steps)
			}
			forbidSteps(t, steps, "On broker")
		})
	}
}

// correct plans a recovery in the directories that an earlier one has written.
func correct(t *testing.T, d *crashdisk.Disk, o Options, dirs ...string) (*Plan, error) {
	var copies []*storedlog.Copy
	for _, dir := range dirs {
		copies = append(copies, readCopy(t, d, dir))
	}
	s := Compare(copies, nil)
	o.earlier = s.readSummary(d, o)
	o.Stopped = []int32{2, 3}
	return s.Plan(o)
}

// The operator corrects the address before the first start, and passes only the brokers again. The snapshot of the
// first run lacks the old voters. The node has registered at c1.
func TestAddressChangesBetweenTwoRuns(t *testing.T) {
	for _, stored := range []string{"c1", "k1"} {
		for _, first := range []string{"c1", "k1", "new1", "new1.lan"} {
			for _, second := range slices.DeleteFunc([]string{"c1", "k1", "new1"}, func(s string) bool { return s == first }) {
				d := crashdisk.New()
				h := bootstrapped(t).voters(voterAt(stored), voterWith(2), voterWith(3)).controller(1)
				dirs := []string{h.store(d, 1), h.store(d, 4), h.store(d, 5), h.store(d, 2)}
				o := optionsAt(t, second)
				o.Heard = callsOf(4) // only at the second address
				o.Heard.Fetchers[0].End = raft.EpochEnd{Epoch: h.epoch, EndOffset: h.next}
				want := mustPlan(t, d, o, dirs...)
				must(t, mustPlan(t, d, optionsAt(t, first), dirs...).write(d))
				got, err := correct(t, d, o, dirs[:3]...)
				must(t, err)
				if got.Recovered || !slices.Equal(got.Steps, want.Steps) {
					t.Errorf("from %s over %s to %s:\n%s\ninstead of\n%s", stored, first, second, stepLines(got), stepLines(want))
				}
			}
		}
	}
}

// The steps would replace the only log that has the topic.
func TestCorrectionKeepsANewerCopy(t *testing.T) {
	d := crashdisk.New()
	h := bootstrapped(t)
	dirs := []string{h.store(d, 1), h.store(d, 4), h.store(d, 5)}
	must(t, mustPlan(t, d, optionsAt(t, "typo"), dirs...).write(d))
	dirs = append(dirs, h.topic(8).store(d, 2))
	for _, host := range []string{"typo", "new1"} {
		_, err := correct(t, d, optionsAt(t, host), dirs...)
		p, isProblem := errors.AsType[*problem.Problem](err)
		if !isProblem || !strings.Contains(p.What, "node 2 has 2 records") || !strings.Contains(p.Fix, "undo command") {
			t.Errorf("at %s: %#v", host, p)
		}
	}
}

// The nodes of a static quorum take the addresses from their files.
func TestStaticQuorumStoresNoAddress(t *testing.T) {
	o := optionsAt(t, "new1")
	o.StaticVoters = configured(1)
	h := static(t, 1, 2, 3).controller(1).controller(2).controller(3).broker(4)
	forbidSteps(t, recoverTwice(t, h, o, "", 2, 4), "On broker|checkpoint")
}

// ofRelease21 is a summary without the old addresses of the recovered node.
const ofRelease21 = `{"voters":[{"nodeId":2,"directoryId":"","addresses":["c2:9093"]},` +
	`{"nodeId":3,"directoryId":"","addresses":["c3:9093"]}],"behind":null,"withDisk":[2],"lost":null,"running":[]}`

func TestSummaryWithoutOldAddresses(t *testing.T) {
	for host, isNew := range map[string]bool{"c1": false, "new1": true} {
		steps := recoverTwice(t, bootstrapped(t).controller(1), optionsAt(t, host), ofRelease21, 2, 4, 5)
		if strings.Contains(steps, "On brokers") != isNew || strings.Contains(steps, "checkpoint") != isNew {
			t.Errorf("at %s:\n%s", host, steps)
		}
	}
}

// A registration has the addresses in the order of the listeners, which need not be that of their texts.
func TestSummaryWithoutOldAddressesOfTwoListeners(t *testing.T) {
	for _, secondPort := range []uint16{9092, 9094} {
		own := voterAt("c1")
		own.Endpoints = append(own.Endpoints, raft.Endpoint{Listener: "SECOND", Host: "c1", Port: secondPort})
		registration := &record.RegisterController{ControllerID: 1, Endpoints: []record.Endpoint{
			{Name: "CONTROLLER", Host: "c1", Port: 9093}, {Name: "SECOND", Host: "c1", Port: secondPort},
		}}
		h := bootstrapped(t).voters(own, voterWith(2), voterWith(3)).records(registration)
		o := optionsAt(t, "c1")
		o.Controller = own
		d := crashdisk.New()
		dirs := []string{h.store(d, 1), h.store(d, 2), h.store(d, 4), h.store(d, 5)}
		first := mustPlan(t, d, o, dirs...)
		must(t, first.write(d))
		replaceSummary(t, d, first, ofRelease21)
		again, err := correct(t, d, o, dirs...) // with the log of voter 2, which has both addresses
		must(t, err)
		requireSteps(t, stepLines(again), "Start node 2 on c2")
		forbidSteps(t, stepLines(again), "checkpoint")
	}
}

func TestCommandsAfterCombinedNodesHaveMoved(t *testing.T) {
	combined := func(host, brokerHost string) Options {
		return optionsAt(t, host, "process.roles=broker,controller", "inter.broker.listener.name=SSL",
			"listener.security.protocol.map=SSL:SSL,CONTROLLER:PLAINTEXT",
			"listeners=SSL://"+brokerHost+":9094,CONTROLLER://"+host+":9093")
	}
	const credentials = " --command-config CLIENT.properties"
	for name, test := range map[string]struct {
		options Options
		heard   []int32
		asked   string
	}{
		"the old address":         {options: combined("c1", "b1"), asked: "--bootstrap-server b1:9092" + credentials},
		"a new address":           {options: combined("new1", "own"), asked: "--bootstrap-server own:9094" + credentials},
		"a broker without a host": {options: combined("new1", ""), asked: "--bootstrap-server new1:9094" + credentials},
		"the machine's name":      {options: combined("", "own"), asked: "--bootstrap-server own:9094" + credentials},
		"only node 2 is combined": {options: optionsAt(t, "new1"), asked: "--config F"},
		"a broker has called":     {options: optionsAt(t, "new1"), heard: []int32{4}, asked: "--bootstrap-server b4:"},
	} {
		t.Run(name, func(t *testing.T) {
			h := bootstrapped(t).broker(2).broker(4)
			o := test.options
			if o.IsBroker {
				const ssl = 1
				endpoints := []record.Endpoint{{Name: "SSL", Host: "b1", Port: 9092, SecurityProtocol: ssl}}
				h.records(&record.RegisterBroker{BrokerID: 1, Endpoints: endpoints})
			}
			o.Heard = callsOf(test.heard...)
			requireSteps(t, recoverTwice(t, h, o, "", 2, 4, 5), "kstorage status "+test.asked, ".*kstorage elect "+test.asked)
		})
	}
}
