//go:build bench && linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"kstorage/interop/kafkajars"
)

// lab has the programs, and the directory for their nodes.
type lab struct {
	scratch, kstorage string
	commands          map[system]func(config string) *exec.Cmd                            // run a node
	features          map[system]func(arguments ...string) *exec.Cmd                      // kfeatures and kafka-features
	java              func(memory []string, logLevel string, command ...string) *exec.Cmd // runs a class of Kafka's
	clusters          int
	programs          string // their directory
	maxHeap           string // the option for Kafka's servers
}

func newLab(programs string) (l *lab, version string, err error) {
	version, jars, err := kafkajars.Get("interop/pom.xml")
	if err != nil {
		return nil, "", err
	}
	logging, err := filepath.Abs("interop/java/log4j2.properties")
	if err != nil {
		return nil, "", err
	}
	l = &lab{programs: programs, scratch: filepath.Join(programs, "scratch"), maxHeap: "-Xmx1G"}
	l.kstorage = l.program("kstorage")
	l.java = func(memory []string, logLevel string, command ...string) *exec.Cmd {
		return exec.Command("java", slices.Concat(memory, []string{
			"-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
			"-XX:+ExplicitGCInvokesConcurrent", "-Djava.awt.headless=true",
			"-Dinterop.log.level=" + logLevel, "-Dlog4j2.configurationFile=" + logging,
			"-cp", filepath.Join(jars, "*"),
		}, command)...)
	}
	l.commands = map[system]func(string) *exec.Cmd{
		ours: func(config string) *exec.Cmd { return startWithEarlyFencing(l.kstorage, config) },
		kafka: func(config string) *exec.Cmd {
			return l.java([]string{l.maxHeap, "-Xms1G"}, "info", "kafka.Kafka", config)
		},
	}
	l.features = map[system]func(...string) *exec.Cmd{
		ours: func(arguments ...string) *exec.Cmd {
			return exec.Command(l.program("kfeatures"), arguments...)
		},
		kafka: func(arguments ...string) *exec.Cmd {
			command := append([]string{"org.apache.kafka.tools.FeatureCommand"}, arguments...)
			return l.java([]string{"-Xmx256M"}, "warn", command...)
		},
	}
	l.commands[oursInside] = func(config string) *exec.Cmd { return exec.Command(l.program("commit"), config) }
	l.commands[baseline] = func(config string) *exec.Cmd { return startWithEarlyFencing(*baselinePath, config) }
	l.commands[kafkaNow] = l.commands[kafka]
	l.commands[withFirstSegment] = l.commands[ours]
	return l, version, nil
}

// startWithEarlyFencing uses the variable of --early-fencing, because an older baseline refuses the option.
func startWithEarlyFencing(kstorage, config string) *exec.Cmd {
	cmd := exec.Command(kstorage, "start", "--config", config)
	cmd.Env = append(cmd.Environ(), "KSTORAGE_EARLY_FENCING=true")
	return cmd
}

// allowLargeHeap is for a section whose metadata needs more than Kafka's default heap.
func (l *lab) allowLargeHeap() { l.maxHeap = "-Xmx3G" }

func (l *lab) program(name string) string { return filepath.Join(l.programs, name) }

// sources has the module and the package of each program. bench/rivals keeps the other systems out of our go.mod.
var sources = map[string]struct{ module, path, tag string }{
	"kstorage":      {".", "./cmd/kstorage", ""},
	"kfeatures":     {".", "./cmd/kfeatures", ""},
	"commit":        {".", "./bench/commit", "bench"},
	"etcdraft":      {"bench/rivals", "./etcdraft", "bench"},
	"hashicorpraft": {"bench/rivals", "./hashicorpraft", "bench"},
	"etcdput":       {"bench/rivals", "./etcdput", "bench"},
	"etcd":          {"bench/rivals", "go.etcd.io/etcd/server/v3", ""},
}

// build builds the programs that this run has not built yet.
func (l *lab) build(names ...string) error {
	for _, name := range names {
		if _, err := os.Stat(l.program(name)); err == nil {
			continue
		}
		from := sources[name]
		cmd := exec.Command("go", "build", "-trimpath", "-tags", "urfave_cli_no_docs,"+from.tag, "-ldflags", "-s -w",
			"-o", l.program(name), from.path)
		cmd.Dir, cmd.Env = from.module, append(os.Environ(), "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("build %s: %w\n%s", from.path, err, out)
		}
	}
	return nil
}
