package clustercalls

import (
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/tier"
)

// What the output of a command must have. No output may call a file corrupt, or warn of the level twice.
const (
	advises   = `(?i:upgrade kstorage)`
	noWarning = "" // it has neither a warning nor that advice
	unknown   = `Unknown metadata.version`
	idle      = `WARNING: Kafka 6\.9 is newer .* writes no feature level\. ` + advises
	lowered   = `WARNING: Kafka 6\.9 is newer .* gets metadata.version $LATEST\. ` + advises
)

type newerCall struct {
	command string
	exit    int
	want    string
}

// The calls on a node whose log has something that only a later release can read.
var callsOnNewerLog = []newerCall{
	{"$FORMAT -g", 0, noWarning},
	{"kstorage format --auto $C", 0, "already formatted"},
	{"kstorage info $C", 0, noWarning},
	{"kstorage start $C", 1, advises},
	{"kstorage start $C --dry-run", 1, advises},
	{"kstorage check data", 1, advises},
	{"kstorage dump --state data", 1, advises},
	{"kstorage recover $C", 1, advises},
}

// The same for a zero checkpoint.
var callsOnNewerBootstrap = []newerCall{
	{"$FORMAT -g", 0, noWarning},
	{"kstorage format --auto $C", 0, "already formatted"},
	{"kstorage info $C", 0, advises},
	{"kstorage start $C", 1, advises},
	{"kstorage start $C --dry-run", 1, advises},
}

// The same for a backup.
var callsOnNewerBackup = []newerCall{
	{"$FORMAT --restore backup -s --override controller.quorum.voters= " +
		"--override controller.quorum.bootstrap.servers=localhost:9093", 1, advises},
	{"kstorage check backup", 1, advises},
	{"kstorage dump --state backup", 1, advises},
}

// The same for the log of a leader.
var callsOnNewerLeader = []newerCall{
	{"kstorage backup $AT --output backup", 1, advises},
	{"kstorage elect $AT", 1, advises},
	{"kstorage status $AT --partitions", 1, advises},
	{"kstorage status $AT --brokers 3", 1, advises + `(?s:.*)Unhealthy: .* could not be counted\.`},
	{"kstorage unregister $AT 2", 1, advises},
	{"kstorage quorum $AT describe --status", 0, noWarning}, // it reads no level and no record
	{"kstorage format --auto broker.properties", 0, advises},
}

// Each call gets a machine of its own, on which the steps of newerSteps have run.
var newerCalls = map[string][]newerCall{
	"jar, formatted": {
		{"$FORMAT -g", 0, noWarning},
		{"$FORMAT -g -r 4.4", 0, noWarning},
		{"$FORMAT -g -r $UNSTABLE", 0, idle},
		{"$FORMAT -g -r 6.9-IV2", 0, idle},
		{"$FORMAT -g -r 6.9 --kafka-version $RELEASE", 0, idle},
		{"$FORMAT -g -r 6.9 --kafka-version 6.9.0", 0, idle},
		{"$FORMAT -g -f new.version=1 -f group.version=9 -f metadata.version=1000", 0, idle},
		{"kafka-storage.sh format $C -t $ID -g -r=6.9-IV0", 0, idle},
		{"kstorage format --auto $C -r 6.9 -f new.version=1", 0, idle},
		{"kstorage info $C", 0, noWarning},
		{"$FORMAT -g -r 6.10", 1, advises},
		{"$FORMAT -g -r 6.9-KIP1262", 1, advises},
		{"$FORMAT -g -r 45.0", 1, unknown},
		{"$FORMAT -g -r 4.4-IV9", 1, unknown},
		{"$FORMAT -g -r 6.9 --kafka-version 4.3", 1, unknown},
		{"$FORMAT -g -r 6.9 -f metadata.version=1000", 1, "ambiguity"},
		{"$FORMAT -g --kafka-version 6.10", 1, advises},
		{"$FORMAT -g -f kraft.version=2", 1, "kraft.version"},
		{"$FORMAT -g -f group.version=-1", 1, "has no level -1"},
		{"$FORMAT -g -f metadata.version=3", 1, "has no level 3"},
		{"$FORMAT -g -f metadata.version=1300", 1, "has no level 1300"},
	},
	"jar": {
		{"$FORMAT", 0, lowered},
		{"$FORMAT -r 6.9-IV0", 0, lowered},
		{"kstorage format $C -r 6.9", 1, "cluster.id"},
		{"$FORMAT -g -f new.version=1", 1, advises},
		{"$FORMAT -f group.version=9", 1, advises},
		{"$FORMAT -f metadata.version=1000", 1, advises},
		{"kstorage format --auto $C -f new.version=1", 1, advises},
		{"kstorage version-mapping -r 6.9", 1, advises},
		{"kfeatures feature-dependencies --feature new.version=1", 1, advises},
	},
	"jar elsewhere": {
		{"kstorage format --auto $C -r 6.9", 0, lowered + `(?s:.*)Found Kafka 6\.9 in`},
		{"$FORMAT -r 6.9", 1, advises},
	},
	"jar, known jar, formatted": {{"$FORMAT -g -r 6.9", 1, unknown}},
	"formatted": {
		{"$FORMAT -g -r 6.9", 1, advises},
		{"$FORMAT -g -f new.version=1", 1, advises},
		{"$FORMAT -g --kafka-version 6.9", 1, advises},
	},

	"formatted, level, in the log":              append(callsOnNewerLog, newerCall{"kstorage dump data", 0, advises}),
	"formatted, record, in the log":             append(callsOnNewerLog, newerCall{"kstorage dump data", 1, advises}),
	"formatted, record version, in the log":     append(callsOnNewerLog, newerCall{"kstorage dump data", 1, advises}),
	"formatted, control record, in the log":     append(callsOnNewerLog, newerCall{"kstorage dump data", 1, advises}),
	"formatted, level, in the zero checkpoint":  callsOnNewerBootstrap,
	"formatted, record, in the zero checkpoint": callsOnNewerBootstrap,
	"level, in a backup":                        callsOnNewerBackup,
	"record, in a backup":                       callsOnNewerBackup,
	"record version, in a backup":               callsOnNewerBackup,

	"formatted, level, in the zero checkpoint, in the log, in a backup": {
		{"kstorage dump data backup", 0, advises},
		{"kstorage info $C", 0, advises},
	},

	"level, server":          callsOnNewerLeader,
	"record, server":         callsOnNewerLeader,
	"record version, server": callsOnNewerLeader,
	"control record, server": callsOnNewerLeader,

	"registration, server": {
		{"kfeatures $AT describe", 0, noWarning},
		{"kfeatures $AT upgrade --latest", 0, advises},
		{"kfeatures $AT plan", 0, advises + `(?s:.*) $RELEASE or newer`},
		{"kfeatures $AT plan --json", 0, `"newestRelease": ?"$RELEASE"`},
		{"kstorage backup $AT --output backup", 0, noWarning},
		{"kstorage elect $AT", 0, noWarning},
		{"kfeatures $AT upgrade --release-version 6.9", 1, advises},
		{"kfeatures $AT upgrade --feature metadata.version=1000", 0, `may be one-way\. ` + advises},
	},
	"level, upgraded server": {
		{"kfeatures $AT describe", 0, advises},
		{"kfeatures $AT upgrade --latest", 0, advises},
		{"kfeatures $AT upgrade --feature group.version=1", 0, advises},
		{"kfeatures $AT downgrade --feature group.version=0", 0, advises},
		{"kfeatures $AT disable --feature group.version", 0, advises},
		{"kfeatures $AT plan --release-version 4.4", 0, advises},
		{"kstorage status $AT", 0, advises},
	},
}

func TestNewerKafka(t *testing.T) {
	tier.Long(t)
	bin := install(t)
	for steps, calls := range newerCalls {
		for _, c := range calls {
			t.Run(steps+"/"+c.command, func(t *testing.T) {
				t.Parallel()
				m := newMachine(t, bin)
				for step := range strings.SplitSeq(steps, ", ") {
					newerSteps[step](m)
				}
				process := m.start(c.command)
				expect(t, process, c.exit, m.expand(c.want))
				forbid(t, process, "corrupt")
				forbid(t, process, `(?s:WARNING: metadata.version \d+ is newer.*){2}`)
				if c.want == noWarning {
					forbid(t, process, "WARNING|"+advises)
				}
			})
		}
	}
}

func (m *machine) expand(text string) string {
	return strings.NewReplacer(
		"$FORMAT", "kstorage format -c server.properties -t "+cluster.ID,
		"$C", "-c server.properties",
		"$ID", cluster.ID,
		"$AT", "--bootstrap-controller "+m.server,
		"$LATEST", features.LatestKafka.String(),
		"$UNSTABLE", features.NewestRelease().DefaultVersion(true).String(),
		"$RELEASE", features.NewestRelease().String(),
	).Replace(text)
}
