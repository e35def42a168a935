package main

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/uuid"
	"github.com/rogpeppe/go-internal/txtar"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/cli"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/nodetest"
	"kstorage/internal/testing/recorded"
)

const (
	goldenDir       = "../../testdata/golden/features"
	framesDir       = "../../testdata/golden/wire"
	differencesFile = "../../testdata/golden/DIFFERENCES.md"
)

// TestGolden repeats what was recorded with kafka-features of Apache Kafka 4.4.0, and compares. If the recording
// includes the frames of a server, a fake server plays them. Otherwise the fake server builds its response from the
// recorded output, and the test compares the request with that. DIFFERENCES.md lists the intended differences: a case
// must differ in exactly these parts.
func TestGolden(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob(filepath.Join(goldenDir, "*.txtar"))
	if err != nil || len(files) < 247 {
		t.Fatalf("%d recordings: %v", len(files), err)
	}
	differences := readDifferences(t)
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".txtar")
		on := differences[name]
		delete(differences, name)
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := readCase(t, name, file)
			var got outcome
			synctest.Test(t, func(t *testing.T) { got = c.run(t) }) // under Kafka's name, the program waits in full
			got.stdout = recorded.WithoutLaterFeatures(got.stdout, c.release)
			differ := c.differences(got)
			parts := slices.Sorted(maps.Keys(differ))
			if slices.Equal(parts, on) {
				return
			}
			t.Errorf("differs in %v, DIFFERENCES.md says %v", parts, on)
			for _, part := range parts {
				t.Errorf("%s: %s", part, differ[part])
			}
			t.Logf("exit %d\nstdout:\n%s\nstderr:\n%s", got.exit, got.stdout, got.stderr)
		})
	}
	for name := range differences {
		t.Errorf("DIFFERENCES.md has features/%s, but there is no such recording", name)
	}
}

// readDifferences reads the rows of the table that are about these recordings: the case, the parts that differ, the
// reason.
func readDifferences(t *testing.T) map[string][]string {
	b, err := os.ReadFile(differencesFile)
	must(t, err)
	out := map[string][]string{}
	row := regexp.MustCompile("(?m)^\\| `features/([^`]+)` \\| ([a-z, ]+) \\| (.+) \\|$")
	for _, m := range row.FindAllStringSubmatch(string(b), -1) {
		out[m[1]] = slices.Sorted(slices.Values(strings.Split(m[2], ", ")))
	}
	return out
}

// goldenCase is a recording: input and output.
type goldenCase struct {
	name    string
	release *features.Release
	files   map[string][]byte
}

func readCase(t *testing.T, name, file string) goldenCase {
	a, err := txtar.ParseFile(file)
	must(t, err)
	c := goldenCase{name: name, release: recorded.Release(t, string(a.Comment)), files: map[string][]byte{}}
	for _, f := range a.Files {
		c.files[f.Name] = f.Data
	}
	return c
}

func (c goldenCase) text(section string) string { return string(c.files[section]) }

func (c goldenCase) lines(section string) []string {
	if c.text(section) == "" {
		return nil
	}
	return strings.Split(strings.TrimSuffix(c.text(section), "\n"), "\n")
}

// The ports of the broker and the controller in the recordings. Nothing listens at any other.
const brokerPort, controllerPort = 21092, 21093

func (c goldenCase) run(t *testing.T) outcome {
	work := t.TempDir()
	var replace []string
	var network nodetest.Network
	var player *player
	if c.files["cluster/format"] != nil {
		player = newPlayer(t, c, &network)
		replace = append(replace, "127.0.0.1:"+strconv.Itoa(brokerPort), player.broker.Address(),
			"127.0.0.1:"+strconv.Itoa(controllerPort), player.controller.Address())
	}
	in := strings.NewReplacer(append(replace, "$WORK", work)...)
	for name, data := range c.files {
		path := strings.TrimPrefix(name, "pre/")
		switch {
		case name == "client.properties":
			must(t, os.WriteFile(filepath.Join(work, path), []byte(in.Replace(string(data))), 0o644))
		case strings.HasPrefix(name, "pre/"):
			must(t, os.MkdirAll(filepath.Join(work, path), 0o755))
		}
	}
	for _, line := range c.lines("modes") {
		mode, path, _ := strings.Cut(line, " ")
		bits, err := strconv.ParseUint(mode, 8, 32)
		must(t, err)
		must(t, os.Chmod(filepath.Join(work, path), os.FileMode(bits)))
	}
	args := []string{}
	for _, arg := range c.lines("cmd") {
		args = append(args, in.Replace(arg))
	}
	w := cli.Machine()
	w.CalledAs = "kafka-features.sh"
	w.Dial = network.Dial
	got := callIn(w, nil, args...)
	if player != nil {
		player.check(t)
	}
	return got
}

var (
	epoch       = regexp.MustCompile(`Epoch: \d+`)
	total       = regexp.MustCompile(`(?m)^\d+ out of \d+ operation\(s\) failed\.$`)
	consequence = regexp.MustCompile(`(?m)^WARNING: .*(cannot be undone|acks=all|cannot read the|check the cluster).*\n`)
	sentences   = regexp.MustCompile(
		`Command line error: (You must specify|unrecognized arguments: '--(bootstrap|command)).*`)
)

// differences compares each part of an outcome with the recording.
func (c goldenCase) differences(got outcome) map[string]string {
	out := map[string]string{}
	differ := func(part, want, got string) {
		if want != got {
			out[part] = fmt.Sprintf("want\n%s\ngot\n%s", want, got)
		}
	}
	differ("exit", strings.TrimSpace(c.text("exit")), strconv.Itoa(got.exit))
	if strings.HasPrefix(c.text("stdout"), "usage: ") {
		differ("stdout", "a help text",
			map[bool]string{true: "a help text", false: got.stdout}[strings.Contains(got.stdout, "Usage:")])
	} else {
		differ("stdout", c.text("stdout"), epoch.ReplaceAllString(got.stdout, "Epoch: $$EPOCH"))
	}
	want := c.text("stderr")
	got.stderr = consequence.ReplaceAllString(got.stderr, "")
	switch {
	case (strings.TrimSpace(want) == "") != (strings.TrimSpace(got.stderr) == ""):
		differ("stderr", want, got.stderr)
	case strings.Contains(got.stderr, "Exception") || strings.Contains(got.stderr, "goroutine "):
		out["stderr"] = "a stack trace"
	default:
		differ("stderr", total.FindString(want), total.FindString(got.stderr))
		if s := sentences.FindString(want); s != "" {
			differ("stderr", s, sentences.FindString(got.stderr))
		}
	}
	return out
}

// frame is one line of a recorded connection.
type frame struct {
	Port          int    `json:"port"`
	Kind          string `json:"kind"`
	Key           int16  `json:"apiKey"`
	Version       int16  `json:"apiVersion"`
	CorrelationID int32  `json:"correlationId"`
	Hex           string `json:"hex"`
}

func readFrames(t testing.TB, name string) []frame {
	b, err := os.ReadFile(filepath.Join(framesDir, name+".jsonl"))
	if os.IsNotExist(err) {
		return nil
	}
	must(t, err)
	var out []frame
	for _, line := range bytes.Split(bytes.TrimSpace(b), []byte("\n"))[1:] { // the first has the result
		var f frame
		must(t, json.Unmarshal(line, &f))
		out = append(out, f)
	}
	return out
}

func (f frame) bytes(t testing.TB) []byte {
	b, err := hex.DecodeString(f.Hex)
	must(t, err)
	return b
}

func (f frame) request(t testing.TB) kmsg.Request {
	_, q, err := wire.DecodeRequest(f.bytes(t))
	must(t, err)
	return q
}

func (f frame) response(t testing.TB) kmsg.Response {
	q := kmsg.RequestForKey(f.Key)
	q.SetVersion(f.Version)
	r, _, err := wire.DecodeResponse(q, f.bytes(t))
	must(t, err)
	return r
}

// player is a broker and a controller that respond as recorded.
type player struct {
	c                  goldenCase
	broker, controller *nodetest.Fake
	updates            []*kmsg.UpdateFeaturesRequest // recorded
	responses          map[int]map[int16]kmsg.Response
}

func newPlayer(t *testing.T, c goldenCase, network *nodetest.Network) *player {
	p := &player{c: c, responses: map[int]map[int16]kmsg.Response{brokerPort: {}, controllerPort: {}}}
	// These recordings fill in what the case itself does not have.
	for _, name := range []string{"live-44-describe", "live-44-describe-controller",
		"live-44-disable-controller", c.name} {
		for _, f := range readFrames(t, name) {
			switch {
			case f.Kind == "response":
				p.responses[f.Port][f.Key] = f.response(t)
			case f.Key == kmsg.UpdateFeatures.Int16() && name == c.name:
				p.updates = append(p.updates, f.request(t).(*kmsg.UpdateFeaturesRequest))
			}
		}
	}
	p.broker = network.StartFake(t,
		&nodetest.Fake{Respond: func(q kmsg.Request) kmsg.Response { return p.respond(brokerPort, q) }})
	p.controller = network.StartFake(t,
		&nodetest.Fake{Respond: func(q kmsg.Request) kmsg.Response { return p.respond(controllerPort, q) }})
	// The Java client asks brokers only for Metadata, kfeatures also for DescribeCluster.
	p.responses[brokerPort][kmsg.Metadata.Int16()] = &kmsg.MetadataResponse{
		Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "127.0.0.1", Port: p.broker.Port()}},
	}
	p.responses[brokerPort][kmsg.DescribeCluster.Int16()] = nodetest.ClusterResponse(1,
		map[int32]int32{1: p.broker.Port()})
	cluster := p.responses[controllerPort][kmsg.DescribeCluster.Int16()].(*kmsg.DescribeClusterResponse)
	for i := range cluster.Brokers {
		cluster.Brokers[i].Port = p.controller.Port()
	}
	// It also asks for the voters, to see whether the quorum is static, and for min.insync.replicas.
	for port := range p.responses {
		p.responses[port][kmsg.DescribeQuorum.Int16()] = onlyVoter(uuid.UUID{1})
		p.responses[port][kmsg.DescribeConfigs.Int16()] = defaultMinimum()
		p.responses[port][kmsg.Fetch.Int16()] = &kmsg.FetchResponse{ErrorCode: kerr.ClusterAuthorizationFailed.Code}
	}
	if len(readFrames(t, c.name)) == 0 {
		p.compose(t)
	}
	return p
}

// defaultMinimum describes a cluster that has Kafka's default as its value, so that an upgrade adds no request for it.
func defaultMinimum() *kmsg.DescribeConfigsResponse {
	return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{{
		Configs: []kmsg.DescribeConfigsResponseResourceConfig{
			{Name: "min.insync.replicas", Value: new("1"), Source: kmsg.ConfigSourceDynamicDefaultBrokerConfig},
		},
	}}}
}

// onlyVoter describes a quorum of node 1. The directory id is zero for a static one.
func onlyVoter(directory uuid.UUID) *kmsg.DescribeQuorumResponse {
	r := kmsg.NewPtrDescribeQuorumResponse()
	r.Topics = []kmsg.DescribeQuorumResponseTopic{{Partitions: []kmsg.DescribeQuorumResponseTopicPartition{{
		LeaderID:      1,
		CurrentVoters: []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{{ReplicaID: 1, ReplicaDirectoryID: directory}},
	}}}}
	return r
}

func (p *player) respond(port int, q kmsg.Request) kmsg.Response {
	r := p.responses[port][q.Key()]
	if r == nil {
		return nil
	}
	return r
}

var (
	featureLine = regexp.MustCompile(`^Feature: (\S+) +SupportedMinVersion: (\S+) +SupportedMaxVersion: (\S+) +` +
		`FinalizedVersionLevel: (\S+) +Epoch: .*$`)
	resultLine = regexp.MustCompile(`^(?:(?:Could|Can) not (?:upgrade|downgrade|disable) )?(\S+?)` +
		`(?: (?:was|can be) (?:upgraded|downgraded|disabled))?(?: to (-?\d+))?\.(?: (.*))?$`)
)

// compose builds the response for a case without recorded frames from its output.
func (p *player) compose(t testing.TB) {
	update := kmsg.NewPtrUpdateFeaturesResponse()
	update.ErrorMessage = kmsg.StringPtr("")
	for _, line := range p.c.lines("stdout") {
		if m := resultLine.FindStringSubmatch(line); m != nil && m[3] != "" {
			update.ErrorCode, update.ErrorMessage = kerr.InvalidUpdateVersion.Code, &m[3]
		}
	}
	for port := range p.responses {
		p.responses[port][kmsg.UpdateFeatures.Int16()] = update
		versions := p.responses[port][kmsg.ApiVersions.Int16()].(*kmsg.ApiVersionsResponse)
		versions.SupportedFeatures, versions.FinalizedFeatures = nil, nil
		for _, line := range slices.Concat(p.c.lines("stdout"), p.c.lines("describe")) {
			m := featureLine.FindStringSubmatch(line)
			if m == nil {
				continue
			}
			versions.SupportedFeatures = append(versions.SupportedFeatures,
				kmsg.ApiVersionsResponseSupportedFeature{Name: m[1], MinVersion: levelOf(t, m[2]), MaxVersion: levelOf(t, m[3])})
			if level := levelOf(t, m[4]); level != 0 {
				versions.FinalizedFeatures = append(versions.FinalizedFeatures,
					kmsg.ApiVersionsResponseFinalizedFeature{Name: m[1], MinVersionLevel: level, MaxVersionLevel: level})
			}
		}
	}
}

func levelOf(t testing.TB, text string) int16 {
	if v, err := features.ParseVersion(text, true); err == nil {
		return int16(v)
	}
	n, err := strconv.ParseInt(text, 10, 16)
	must(t, err)
	return int16(n)
}

// check compares a request with the recorded one, or if there is none with the output of the case.
func (p *player) check(t *testing.T) {
	for _, n := range []*nodetest.Fake{p.broker, p.controller} {
		for _, q := range n.Requests(kmsg.Metadata) {
			if topics := q.(*kmsg.MetadataRequest).Topics; topics == nil || len(topics) > 0 {
				t.Error("it asks for the Metadata of topics")
			}
		}
	}
	asked := append(p.broker.Requests(kmsg.UpdateFeatures), p.controller.Requests(kmsg.UpdateFeatures)...)
	asked = slices.DeleteFunc(asked, func(q kmsg.Request) bool { return asksForRange(q.(*kmsg.UpdateFeaturesRequest)) })
	var want []kmsg.UpdateFeaturesRequestFeatureUpdate
	validateOnly := slices.Contains(p.c.lines("cmd"), "--dry-run")
	if len(p.updates) > 0 {
		want, validateOnly = p.updates[0].FeatureUpdates, p.updates[0].ValidateOnly
	} else {
		for _, line := range p.c.lines("stdout") {
			m := resultLine.FindStringSubmatch(line)
			if m == nil || strings.HasPrefix(line, " ") || strings.HasPrefix(line, "Feature:") {
				continue
			}
			u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
			u.Feature, u.UpgradeType = m[1], p.upgradeType()
			if m[2] != "" {
				u.MaxVersionLevel = levelOf(t, m[2])
			}
			want = append(want, u)
		}
	}
	switch {
	case len(want) == 0 && len(asked) == 0:
		return
	case len(want) == 0 || len(asked) != 1:
		t.Fatalf("%d updates were asked for, %v is expected", len(asked), want)
	}
	got := asked[0].(*kmsg.UpdateFeaturesRequest)
	byName := func(a, b kmsg.UpdateFeaturesRequestFeatureUpdate) int { return cmp.Compare(a.Feature, b.Feature) }
	slices.SortFunc(want, byName)
	slices.SortFunc(got.FeatureUpdates, byName)
	if fmt.Sprint(want) != fmt.Sprint(got.FeatureUpdates) || got.ValidateOnly != validateOnly {
		t.Errorf("asked for %v, validate only %v; expected %v, %v", got.FeatureUpdates, got.ValidateOnly, want, validateOnly)
	}
}

// asksForRange reports whether a request only makes the leader name its release.
func asksForRange(q *kmsg.UpdateFeaturesRequest) bool {
	return q.ValidateOnly && q.FeatureUpdates[0].MaxVersionLevel == math.MaxInt16
}

func (p *player) upgradeType() int8 {
	cmd := p.c.lines("cmd")
	switch {
	case slices.Contains(cmd, "upgrade"):
		return 1
	case slices.Contains(cmd, "--unsafe"):
		return 3
	}
	return 2
}
