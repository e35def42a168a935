package cli

import (
	"path/filepath"
	"regexp"
	"strings"
)

// kafkaTools has Kafka's name of each program. A program that is called by it, with or without .sh, stands for Kafka's
// tool.
var kafkaTools = map[string]string{"kstorage": "kafka-storage", "kfeatures": "kafka-features"}

// QuorumTool is Kafka's name of kstorage quorum.
const QuorumTool = "kafka-metadata-quorum"

// calledAs returns the name of Kafka's tool by which the program was called, or the name of the program.
func calledAs(path, program string) string {
	name := filepath.Base(path)
	tool := strings.TrimSuffix(name, ".sh")
	isQuorumTool := tool == QuorumTool && program == "kstorage"
	if tool == kafkaTools[program] || isQuorumTool {
		return name
	}
	return program
}

// ForKafka reports whether the program was called by the name of Kafka's tool.
func (s *Session) ForKafka() bool { return kafkaTools[s.Program] == "" }

// impliedCommand returns the command that the name of the program stands for, or "".
func (s *Session) impliedCommand() string {
	if strings.TrimSuffix(s.Program, ".sh") == QuorumTool {
		return "quorum"
	}
	return ""
}

var programName = regexp.MustCompile(`(^|[^\w/.-])(kstorage quorum|kstorage|kfeatures) `)

// renamed replaces the names of the programs in a text by Kafka's names, if the program was called by such a name. The
// machine may then have the programs only under Kafka's names.
func (s *Session) renamed(text string) string {
	if !s.ForKafka() {
		return text
	}
	return programName.ReplaceAllStringFunc(text, func(found string) string {
		m := programName.FindStringSubmatch(found)
		before := m[1]
		program, command, _ := strings.Cut(m[2], " ")
		if command != "" && command == s.impliedCommand() {
			return before + s.Program + " "
		}
		tool := kafkaTools[program] + filepath.Ext(s.Program)
		return before + strings.TrimSpace(tool+" "+command) + " "
	})
}
