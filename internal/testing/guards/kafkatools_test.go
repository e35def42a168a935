package guards

import (
	"encoding/json"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// commandLine is the words of a printed command. No word of the model needs quotes.
type commandLine []string

// printedCommands returns each command of a program in a text, up to the end of its line.
func printedCommands(text, program string) (commands []commandLine) {
	for line := range strings.Lines(text) {
		if _, rest, found := strings.Cut(line, program+" "); found {
			commands = append(commands, strings.Fields(program+" "+rest))
		}
	}
	return commands
}

func (c commandLine) has(option string) bool { return slices.Contains(c, option) }

// value returns the word after an option, or "".
func (c commandLine) value(option string) string {
	if i := slices.Index(c, option); i >= 0 && i+1 < len(c) {
		return c[i+1]
	}
	return ""
}

// connection returns the options of status that name the cluster.
func (c commandLine) connection() string {
	for _, option := range []string{"--bootstrap-server", "--bootstrap-controller", "--config"} {
		if c.has(option) {
			return option + " " + c.value(option)
		}
	}
	return ""
}

func (c commandLine) number(option string) int {
	value, err := strconv.Atoi(c.value(option))
	must(err)
	return value
}

// partitionFile is the JSON file of both of Kafka's tools.
type partitionFile struct {
	Partitions []listedPartition `json:"partitions"`
}

type listedPartition struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas"`
}

func (p listedPartition) name() string { return p.Topic + "-" + strconv.Itoa(int(p.Partition)) }

func (w *world) readPartitions(path string) []listedPartition {
	data, err := os.ReadFile(path)
	if err != nil {
		w.fail("a printed command has no file: %v", err)
		return nil
	}
	var file partitionFile
	must(json.Unmarshal(data, &file))
	w.logf("%s has %+v", path, file.Partitions)
	return file.Partitions
}

// controllerBehind returns the leader to which a broker of --bootstrap-server forwards a request, or nil.
func (w *world) controllerBehind(c commandLine) *leadership {
	addresses := strings.Split(c.value("--bootstrap-server"), ",")
	for _, n := range w.nodes {
		if slices.Contains(addresses, n.address(brokerPort)) && n.serves && n.leader != nil && !n.leader.ended {
			return n.leader
		}
	}
	return nil
}

// runElection is kafka-leader-election.sh --election-type unclean. Package controller chooses each winner as Kafka
// does, without a look at the logs. It reports whether a partition has got a leader.
func (w *world) runElection(c commandLine) (elected bool) {
	l := w.controllerBehind(c)
	if l == nil || c.value("--election-type") != "unclean" {
		return false
	}
	for _, p := range w.readPartitions(c.value("--path-to-json-file")) {
		q := kmsg.NewPtrElectLeadersRequest()
		q.Version = 2
		q.ElectionType = 1
		q.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: p.Topic, Partitions: []int32{p.Partition}}}
		code := w.handle(l, q).(*kmsg.ElectLeadersResponse).Topics[0].Partitions[0].ErrorCode
		w.logf("the election for %s returns %v", p.name(), kerr.ErrorForCode(code))
		if code == 0 {
			w.elected[p.name()] = true
			elected = true
		}
	}
	return elected
}

func reassignment(partitions ...listedPartition) *kmsg.AlterPartitionAssignmentsRequest {
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	for _, p := range partitions {
		q.Topics = append(q.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{
			Topic:      p.Topic,
			Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: p.Partition, Replicas: p.Replicas}},
		})
	}
	return q
}

// runReassignment is kafka-reassign-partitions.sh --execute. It reports whether the tool succeeds. The tool refuses a
// broker that is fenced, and without --additional it refuses to run beside another reassignment.
func (w *world) runReassignment(c commandLine) bool {
	l := w.controllerBehind(c)
	if l == nil || !c.has("--execute") {
		return false
	}
	image := l.node.log().last().image
	for p := range w.partitionsOf(image) {
		if p.Reassigning() && !c.has("--additional") {
			return false
		}
	}
	partitions := w.readPartitions(c.value("--reassignment-json-file"))
	for _, p := range partitions {
		if slices.ContainsFunc(p.Replicas, func(id int32) bool { return image.Broker(id).Fenced }) {
			w.logf("the reassignment of %s has an unknown broker id", p.name())
			return false
		}
	}
	for _, t := range w.handle(l, reassignment(partitions...)).(*kmsg.AlterPartitionAssignmentsResponse).Topics {
		if err := kerr.ErrorForCode(t.Partitions[0].ErrorCode); err != nil {
			w.logf("the reassignment of %s returns %v", t.Topic, err)
			return false
		}
	}
	return true
}

// runTools runs the commands of a line, which && joins, until one fails. It reports whether all have succeeded.
func (w *world) runTools(line string) bool {
	tools := map[string]func(commandLine) bool{
		"kafka-leader-election.sh":     w.runElection,
		"kafka-reassign-partitions.sh": w.runReassignment,
	}
	for command := range strings.SplitSeq(line, " && ") {
		c := commandLine(strings.Fields(command))
		if !tools[c[0]](c) {
			return false
		}
		w.pass(2 * tickTime) // Java starts slowly
	}
	return true
}
