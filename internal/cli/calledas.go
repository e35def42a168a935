package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"kstorage/features"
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
	if tool == kafkaTools[program] || tool == QuorumTool && program == "kstorage" {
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
// machine may not have the others.
func (s *Session) renamed(text string) string {
	if !s.ForKafka() {
		return text
	}
	return programName.ReplaceAllStringFunc(text, func(found string) string {
		m := programName.FindStringSubmatch(found)
		program, command, _ := strings.Cut(m[2], " ")
		if command != "" && command == s.impliedCommand() {
			return m[1] + s.Program + " "
		}
		return m[1] + strings.TrimSpace(kafkaTools[program]+filepath.Ext(s.Program)+" "+command) + " "
	})
}

// kafkaJar matches the jar whose name has the version of a Kafka distribution. Confluent Platform has its own numbers:
// 8.0 has Apache Kafka 4.0, and 7.9 has 3.9.
var kafkaJar = regexp.MustCompile(`^kafka-clients-(\d+)\.(\d+)\..*?(-ccs|-ce)?\.jar$`)

// jarDirs are the directories of that jar, relative to Kafka's tools, in the distributions of Apache and of Confluent.
var jarDirs = []string{"../libs", "../share/java/kafka"}

// KafkaBeside returns the release of the Kafka distribution that contains the program, and the jar that names it. The
// program can be a link in the distribution to somewhere else, or the target of a link from elsewhere, so each step of
// a chain of links counts. Without a distribution, release is nil.
func (w World) KafkaBeside() (release *features.Release, jar string, err error) {
	path, missing := exec.LookPath(w.CalledAs)
	for links := 0; missing == nil && links < 10; links++ {
		dir, _ := filepath.EvalSymlinks(filepath.Dir(path))
		for _, jarDir := range jarDirs {
			jarDir = filepath.Join(dir, jarDir)
			files, _ := os.ReadDir(jarDir)
			for _, f := range files {
				if m := kafkaJar.FindStringSubmatch(f.Name()); m != nil {
					release, err = kafkaRelease(m[1:3], m[3] != "")
					return release, filepath.Join(jarDir, f.Name()), err
				}
			}
		}
		if path, missing = os.Readlink(path); !filepath.IsAbs(path) {
			path = filepath.Join(dir, path)
		}
	}
	return nil, "", nil
}

// kafkaRelease returns the release with these two numbers. For one that is newer than all known ones, it returns the
// newest of these, because Kafka's servers start from what older tools have formatted.
func kafkaRelease(version []string, confluent bool) (*features.Release, error) {
	major, _ := strconv.Atoi(version[0])
	if confluent {
		major -= 4
	}
	release, err := features.ParseRelease(strconv.Itoa(major) + "." + version[1])
	if err != nil && major >= 4 { // all older ones from 4.0 on are known
		return features.ParseRelease(features.LatestKafka.Release())
	}
	return release, err
}
