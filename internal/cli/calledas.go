package cli

import (
	"path/filepath"
	"strings"

	"kstorage/internal/base/shell"
)

// calledAs returns the name of Kafka's tool by which the program was called, or the name of the program.
func calledAs(path, program string) string {
	name := filepath.Base(path)
	if shell.IsKafkaName(name, program) {
		return name
	}
	return program
}

// ForKafka reports whether the program was called by the name of Kafka's tool.
func (s *Session) ForKafka() bool { return strings.HasPrefix(s.Program, "kafka-") }

// impliedCommand returns the command that the name of the program stands for, or "".
func (s *Session) impliedCommand() string {
	if strings.TrimSuffix(s.Program, ".sh") == shell.QuorumTool {
		return "quorum"
	}
	return ""
}

// renamed fills in the names of the programs in a help text, which is a constant and has no text of a user.
func (s *Session) renamed(help string) string {
	if !s.ForKafka() {
		return help
	}
	var pairs []string
	for _, before := range []string{" ", "(", "\n"} {
		pairs = append(pairs,
			before+"kstorage quorum ", before+shell.Kstorage("quorum").String()+" ",
			before+"kstorage ", before+shell.NameOf("kstorage")+" ",
			before+"kfeatures ", before+shell.NameOf("kfeatures")+" ")
	}
	return strings.NewReplacer(pairs...).Replace("\n" + help)[1:]
}
