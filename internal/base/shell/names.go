package shell

import (
	"os"
	"path/filepath"
	"strings"
)

const (
	kstorage  = "kstorage"
	kfeatures = "kfeatures"

	// QuorumTool is Kafka's name of kstorage quorum.
	QuorumTool = "kafka-metadata-quorum"
)

// kafkaTools has Kafka's name of each program.
var kafkaTools = map[string]string{kstorage: "kafka-storage", kfeatures: "kafka-features"}

// IsKafkaName reports whether a program that is called by this name, with or without .sh, stands for Kafka's tool.
func IsKafkaName(name, program string) bool {
	tool := strings.TrimSuffix(name, ".sh")
	isQuorumTool := tool == QuorumTool && program == kstorage
	return tool == kafkaTools[program] || isQuorumTool
}

// names derives the names of the programs from the one by which a process was called. A machine that calls one program
// by Kafka's name may have the programs under no other names.
type names struct{ calledAs string }

// ownNames never changes while the process runs, so the packages that give advice need not pass it on.
var ownNames = names{calledAs: filepath.Base(os.Args[0])}

// NameOf returns the name by which the operator calls kstorage or kfeatures.
func NameOf(program string) string { return ownNames.of(program) }

func (n names) of(program string) string {
	if IsKafkaName(n.calledAs, kstorage) || IsKafkaName(n.calledAs, kfeatures) {
		return kafkaTools[program] + filepath.Ext(n.calledAs)
	}
	return program
}

// kstorage returns the words that call a command of kstorage.
func (n names) kstorage(command string) []string {
	if command == "quorum" && strings.TrimSuffix(n.calledAs, ".sh") == QuorumTool {
		return []string{n.calledAs}
	}
	return []string{n.of(kstorage), command}
}
