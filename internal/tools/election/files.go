package election

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
)

// FilesWarning says why the steps do not use the Files.
const FilesWarning = "do not pass the files of --plan-elections to Kafka's tools: their reassignments drop replicas, " +
	"and a file that is applied late can delete records; use elect, as the steps do"

// Files are the paths of the input for Kafka's tools, which status --plan-elections writes for the scripts that
// depend on them. A path is "" if the plan needs no such file.
type Files struct {
	Reorder string `json:"reorder"` // for kafka-reassign-partitions, before the election
	Elect   string `json:"elect"`   // for kafka-leader-election
	Restore string `json:"restore"` // for kafka-reassign-partitions, when all brokers are back
}

// partitionEntry is a partition in the files of both tools.
type partitionEntry struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas,omitempty"`
}

// maxElections is the number of partitions that Kafka's controller can change for one request. It refuses more than
// 10,000, and resigns at exactly that number, because it then appends an empty batch.
const maxElections = 9_999

// ForFiles returns the plan with only as many elections as Kafka's tools can request at once. The files drop
// replicas when they reorder, so it reorders only where a shorter or empty log could otherwise win.
func (p Plan) ForFiles() Plan {
	held := p.heldBrokers()
	limited := slices.Clone(p)
	elections := 0
	for i, d := range p {
		if !d.elects() {
			continue
		}
		elections++
		if elections > maxElections {
			limited[i].Action = Later
		} else if !d.canBeOvertaken(held) {
			limited[i].Action = Elect
		}
	}
	return limited
}

// heldBrokers returns the lost brokers that format --auto keeps from starting before the election.
func (p Plan) heldBrokers() map[int32]bool {
	held := map[int32]bool{}
	for _, d := range p {
		for _, broker := range d.BrokersIn(DeclaredLost) {
			isTrusted := d.seen.ISR.Contains(broker) || d.seen.LastKnownELR.Contains(broker) ||
				d.seen.ELR == metadata.BrokersOf(broker)
			if isTrusted && len(d.Replicas) > 1 {
				held[broker] = true
			}
		}
	}
	return held
}

// canBeOvertaken reports whether a replica before the leader runs, or could start before the election.
func (d Decision) canBeOvertaken(held map[int32]bool) bool {
	before := d.Replicas[:slices.Index(d.assignment(), d.Leader)]
	return slices.ContainsFunc(before, func(r ReplicaStatus) bool { return r.State == Running || !held[r.Broker] })
}

// WriteFiles writes the files of a plan into a directory. Their names have a number that no earlier plan there has,
// because the operator may still need the file that restores an earlier assignment.
func (p Plan) WriteFiles(dir string) (Files, error) {
	elected := p.With(Elect, Reorder)
	if len(elected) == 0 {
		return Files{}, nil
	}
	files, err := elected.writeFiles(dir)
	if err != nil {
		return Files{}, &problem.Problem{
			What:  "cannot write the files for Kafka's tools",
			Where: err.Error(),
			Fix:   "pass a directory in which you may write to --plan-elections",
			Err:   err,
		}
	}
	return files, nil
}

func (p Plan) writeFiles(dir string) (Files, error) {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return Files{}, err
	}
	files := unusedNames(dir)
	if err := p.write(files.Elect, func(Decision) []int32 { return nil }); err != nil {
		return Files{}, err
	}
	reordered := p.With(Reorder)
	if len(reordered) == 0 {
		return Files{Elect: files.Elect}, nil
	}
	if err := reordered.write(files.Restore, Decision.assignment); err != nil {
		return Files{}, err
	}
	return files, reordered.write(files.Reorder, Decision.reordered)
}

func unusedNames(dir string) Files {
	exists := func(path string) bool {
		_, err := os.Lstat(path)
		return err == nil
	}
	for n := 1; ; n++ {
		path := func(name string) string { return filepath.Join(dir, fmt.Sprintf("%s-%d.json", name, n)) }
		files := Files{Reorder: path("reorder"), Elect: path("elect"), Restore: path("restore")}
		if !exists(files.Reorder) && !exists(files.Elect) && !exists(files.Restore) {
			return files
		}
	}
}

func (p Plan) write(path string, replicasOf func(Decision) []int32) error {
	document := struct {
		Version    int              `json:"version"`
		Partitions []partitionEntry `json:"partitions"`
	}{Version: 1}
	for _, d := range p {
		document.Partitions = append(document.Partitions, partitionEntry{d.Topic, d.Partition, replicasOf(d)})
	}
	content, err := json.Marshal(document)
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(content, '\n'), 0o666)
}

// reordered returns an assignment that begins with the best log. It leaves out the lost replicas, because
// kafka-reassign-partitions refuses a broker that is fenced.
func (d Decision) reordered() []int32 {
	others := slices.DeleteFunc(d.BrokersIn(Running), func(id int32) bool { return id == d.Leader })
	return append([]int32{d.Leader}, others...)
}
