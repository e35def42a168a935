package recovery

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/testing/crashdisk"
	"kstorage/internal/tools/election"
)

func TestLostDisksAreNotPreferred(t *testing.T) {
	d := crashdisk.New()
	source := bootstrapped(t).broker(6).store(d, 1)
	o := optionsOf(1)
	o.Lost = []int32{4}
	o.LostDisks = []int32{5}
	o.Heard = callsOf(6)
	p := mustPlan(t, d, o, source, bootstrapped(t).broker(6).store(d, 6))
	partition, _ := p.image.Partition(topicID(7), 0)
	if partition.ISR != metadata.BrokersOf(4) || !slices.Equal(p.Offline, []string{"t7-0"}) {
		t.Errorf("%+v, offline: %v", partition, p.Offline)
	}
	if want := " --lost 4 --lost-disks 5"; !strings.HasSuffix(o.command(nil).String(), want) {
		t.Errorf("the command to confirm is %q", o.command(nil))
	}

	var lines []string
	for _, step := range p.Steps {
		lines = append(lines, step.Text, step.Command)
	}
	order := `(?s)^Start node 1.*Do not recover another controller` +
		`.*kstorage status --bootstrap-server .* --brokers 1 --wait` +
		`.*If it waits for broker 4, .*kstorage elect .* --lost-disks 5\n` +
		`.*format --auto.*--voters 3 --wait --timeout 5m\n` +
		`Format the new disks of brokers 4,5 .*--partitions --wait --timeout 5m$`
	if steps := strings.Join(lines, "\n"); !regexp.MustCompile(order).MatchString(steps) {
		t.Error(steps)
	}
}

func TestStartsWarnOnlyIfAWorseLogCanWin(t *testing.T) {
	for want, lostDisks := range map[int][]int32{2: nil, 0: {5}} {
		d := crashdisk.New()
		o := optionsOf(1)
		o.Lost = []int32{5}
		o.LostDisks = lostDisks
		p := mustPlan(t, d, o, bootstrapped(t).store(d, 1), bootstrapped(t).store(d, 4))
		warnings := 0
		for _, s := range p.Steps {
			if strings.HasPrefix(s.Text, "Start ") && strings.Contains(s.Text, election.StartWarning) {
				warnings++
			}
		}
		if warnings != want {
			t.Errorf("lost disks %v: %+v", lostDisks, p.Steps)
		}
	}
}

// Without a Kafka broker, the command of an election would have no address.
func TestLostKstorageBrokerNeedsNoElection(t *testing.T) {
	d := crashdisk.New()
	b := record.NewRegisterBroker(3)
	b.BrokerID = 6
	b.Features = []record.FeatureRange{{Name: features.ClusterIDName, MaxSupportedVersion: 1}}
	o := optionsOf(1)
	o.Lost = []int32{6}
	o.Heard = callsOf(4, 5)
	p := mustPlan(t, d, o, bootstrapped(t).records(b).store(d, 1),
		bootstrapped(t).store(d, 4), bootstrapped(t).store(d, 5))
	if slices.ContainsFunc(p.Steps, func(s Step) bool { return strings.HasPrefix(s.Command, "kstorage elect") }) {
		t.Errorf("%+v", p.Steps)
	}
}

// A combined node that has lost one of its disks stays trusted only with the replicas that it has.
func TestSurvivorDoesNotLeadWhatItLacks(t *testing.T) {
	d := crashdisk.New()
	o := optionsOf(4)
	o.IsBroker = true
	o.OwnReplicas = Replicas{"t8-0": {}}
	o.Lost = []int32{5}
	p := mustPlan(t, d, o, bootstrapped(t).topic(8).store(d, 4))
	lost := []string{"t7-0"}
	if !slices.Equal(p.Missing, lost) || !slices.Equal(p.Offline, lost) {
		t.Errorf("missing: %v, offline: %v", p.Missing, p.Offline)
	}
	if !strings.HasSuffix(p.Steps[0].Command, "--accept-lost-replicas") {
		t.Errorf("%+v", p.Steps)
	}
}

// Node 4 is the last in-sync replica, and broker 5 is eligible. After a crash, node 4 may have the shorter log.
func TestCrashedCombinedNodeNeedsAnElection(t *testing.T) {
	for file, want := range map[string][]string{
		`{"brokerEpoch":0}`: nil,
		`{"brokerEpoch":7}`: {"t7-0"},
		"":                  {"t7-0"},
	} {
		inNetwork(t, func(t *testing.T, n *network) {
			h := bootstrapped(t).broker(4).records(
				&record.FeatureLevel{Name: "eligible.leader.replicas.version", FeatureLevel: 1},
				&record.Config{ResourceType: 2, ResourceName: "t7", Name: "min.insync.replicas", Value: new("2")})
			dir := n.store(h, 4)
			must(t, os.Mkdir(filepath.Join(dir, "t7-0"), 0o755))
			must(t, os.WriteFile(filepath.Join(dir, ".kafka_cleanshutdown"), []byte(file), 0o644))
			c := n.command(append(n.settings(4),
				"process.roles=broker,controller", "listeners=CONTROLLER://c4:9093,PLAINTEXT://c4:9092")...)
			c.Lost = []int32{5}
			if got := mustRun(t, c).Offline; !slices.Equal(got, want) {
				t.Errorf("with the clean-shutdown file %q: %v are offline, want %v", file, got, want)
			}
		})
	}
}

func TestReadCleanShutdown(t *testing.T) {
	const clean = `{"version":0,"brokerEpoch":12}`
	for _, c := range []struct {
		name  string
		files []string // of each data directory; "": none
		clean bool
	}{
		{"all agree", []string{clean, clean}, true},
		{"one has no file", []string{clean, ""}, false},
		{"one has another epoch", []string{clean, `{"version":0,"brokerEpoch":11}`}, false},
		{"the epoch is no number", []string{`{"brokerEpoch":"12"}`}, false},
		{"the file has no epoch", []string{"{}"}, false},
	} {
		conf := &config.Config{}
		for _, content := range c.files {
			dir := t.TempDir()
			conf.LogDirs = append(conf.LogDirs, dir)
			if content != "" {
				must(t, os.WriteFile(filepath.Join(dir, ".kafka_cleanshutdown"), []byte(content), 0o644))
			}
		}
		if epoch, known := readCleanShutdown(conf).Get(); known != c.clean || (known && epoch != 12) {
			t.Errorf("%s: got %d, %v", c.name, epoch, known)
		}
	}
}
