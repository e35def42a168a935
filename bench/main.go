//go:build bench && linux

// Command bench compares this project with real Apache Kafka, and its core with other consensus systems, on the same
// machine and in one run:
//
//	go run -tags urfave_cli_no_docs,bench ./bench [start | idle | failover | describe | commits | servers | observers |
//		tools | dump | million | recover | topics | fencing | large | secured]...
//
//	start     From the start of a formatted standalone controller until it answers a client with the metadata.version:
//	          an active controller has then committed the bootstrap records. With etcd, until a put is committed.
//	idle      The memory of a standalone controller after half a minute without requests, and its CPU time in the half
//	          minute after that.
//	failover  From the kill -9 of the leader of three voters, with default timeouts, until its successor has
//	          registered a broker, so until the record is committed.
//	describe  The run time of kfeatures and kafka-features describe with a standalone Kafka controller.
//	commits   The time until a record is on the disks of a majority, and the records per second, with 1, 16 and 256
//	          clients in the leader's process, on one node and on three. This measures only the logs and their
//	          replication. For comparison, the same for the disks alone: as many processes as nodes append the bytes of
//	          all clients to a file and call fdatasync.
//	servers   The same for whole servers, with clients in another process and a connection for each. They register a
//	          broker, or put a key into etcd.
//	observers The leader of one voter and of three, with 1,000 observers that connect at once: the time until all have
//	          the log, the time from a client's request until an observer knows that the record is committed, and the
//	          memory and CPU time of the leader.
//	tools     The run time of kstorage format and info, and of kafka-storage. The floor is the run time of a Go program
//	          that does only what must be: nothing for info, and for format the files, with an fsync for each step.
//	dump      The run time of a dump of 1,000,000 records as JSON to /dev/null.
//	million   From the start of a standalone controller with 1,000,000 records until it has registered a broker, once
//	          with the records in a log and once in a checkpoint. The memory includes the snapshot that kstorage writes
//	          after it has read such a log.
//	recover   The run time of kstorage recover on the same log.
//	topics    With one controller and with three, and three light brokers: they register and send heartbeats, and all
//	          partitions have replicas on all of them. The time that CreateTopics takes one client, the topics that 16
//	          clients create in a second, each with one partition, and how often in a second the leader of partitions can
//	          change the ISRs of one and of 1,000.
//	fencing   The same cluster with 100,000 partitions, 10 for each topic. A broker asks to be fenced, which does the
//	          same as its silence: the time until the answer, which comes when others lead its partitions and that is
//	          committed, and the longest time that another broker waits for the answer to a heartbeat meanwhile. Then a
//	          controller that is alone is killed: the time from its start until it answers a heartbeat, and its memory.
//	          Of three, the leader is killed: the time until another one has committed a record.
//	large     The same with 400,000 partitions.
//	secured   One controller, and a client each with and without TLS, with a login, and with its right in one of 10,000
//	          ACLs. The time from the start of a new connection until the first answer, and the time to register a broker
//	          on an open connection.
//
// With -baseline FILE, it compares only the commit latency and topics, with those of another build of kstorage.
//
// kstorage formats all controllers, so they have the same files, and the same configuration. One client asks all
// systems, about once a millisecond. Kafka and its tools run without their start scripts, but with the same JVM options
// except those for JMX and the garbage collector's log.
//
// Systems take turns in start, describe, commits and servers, so that a busy machine affects all of them. In commits
// and servers only one system runs at a time, and it has been warmed up. In idle all run at the same time. In failover
// and observers one system is measured after the other. A complete run takes half an hour on two cores.
//
// The table has medians with quartiles, and the other system's median divided by that of kstorage. For commits and
// servers it has the medians of the rounds. The exit code is 1 if kstorage misses a target or reaches a limit. Copy the
// results into docs/benchmarks.md, and run `make docs` to draw its picture from them.
//
// The benchmark needs a JDK, OpenSSL, and Maven until Kafka's jars are fetched. Package kafkajars lists the environment
// variables for them. The other systems are Go modules; bench/rivals/go.mod has their versions.
package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"

	"kstorage/interop/kafkajars"
)

func main() {
	flag.Parse()
	missed, err := run(flag.Args())
	if err != nil {
		fmt.Fprintf(os.Stderr, "bench: %v\n", err)
	}
	if err != nil || missed {
		os.Exit(1)
	}
}

// system is a system to measure.
type system string

const (
	ours  system = "kstorage"
	kafka system = "Apache Kafka"
)

// figure has the samples of a measurement, of kstorage and of other systems. Less is better, unless it is a rate.
type figure struct {
	name, unit string
	rate       bool
	limit      float64 // kstorage must stay below it; 0 if there is none
	rivals     []rival
	samples    map[system][]float64
}

// rival is a system that kstorage is compared with.
type rival struct {
	system system
	target float64 // kstorage should be at least so many times better; 0 if there is no target
}

func (f *figure) add(s system, sample float64) {
	if f.samples == nil {
		f.samples = make(map[system][]float64)
	}
	f.samples[s] = append(f.samples[s], sample)
}

// figures collects samples in the order in which their figures first get one.
type figures []*figure

// add adds a sample to the figure with the name of f. f describes a new figure.
func (all *figures) add(s system, sample float64, f figure) {
	at := slices.IndexFunc(*all, func(known *figure) bool { return known.name == f.name })
	if at < 0 {
		at = len(*all)
		*all = append(*all, &f)
	}
	(*all)[at].add(s, sample)
}

// ratio returns how many times better kstorage is.
func (f *figure) ratio(r rival) float64 {
	ratio := quantile(f.samples[r.system], 0.5) / quantile(f.samples[ours], 0.5)
	if f.rate {
		return 1 / ratio
	}
	return ratio
}

// show returns the median, the quartiles and the number of a system's samples.
func (f *figure) show(s system) string {
	all := f.samples[s]
	return fmt.Sprintf("%.4g %s (%.4g-%.4g, n=%d)",
		quantile(all, 0.5), f.unit, quantile(all, 0.25), quantile(all, 0.75), len(all))
}

// markdown writes the figures as a table with a line for each rival, or one if there are none. It reports whether any
// line misses its target.
func markdown(w io.Writer, figures []*figure) (missed bool, err error) {
	fmt.Fprint(w, "| | kstorage | compared with | | times better | target |\n| --- | --- | --- | --- | --- | --- |\n")
	for _, f := range figures {
		limit := ""
		if f.limit > 0 {
			limit = fmt.Sprintf("below %.3g %s", f.limit, f.unit)
			if quantile(f.samples[ours], 0.5) >= f.limit {
				missed, limit = true, limit+" MISSED"
			}
		}
		if len(f.rivals) == 0 {
			_, err = fmt.Fprintf(w, "| %s | %s | | | | %s |\n", f.name, f.show(ours), limit)
		}
		for _, r := range f.rivals {
			target := limit
			if r.target > 0 {
				target = fmt.Sprintf("%.3g", r.target)
				if f.ratio(r) < r.target {
					missed, target = true, target+" MISSED"
				}
			}
			_, err = fmt.Fprintf(w, "| %s | %s | %s | %s | %.3g | %s |\n",
				f.name, f.show(ours), r.system, f.show(r.system), f.ratio(r), target)
		}
	}
	return missed, err
}

// quantile returns the q-quantile of samples. It interpolates between two samples.
func quantile(samples []float64, q float64) float64 {
	s := slices.Sorted(slices.Values(samples))
	at := q * float64(len(s)-1)
	i := int(at)
	if i+1 == len(s) {
		return s[i]
	}
	return s[i] + (at-float64(i))*(s[i+1]-s[i])
}

type measurement struct {
	name    string
	rivals  bool // whether it measures more than kstorage and Kafka
	measure func(*lab) ([]*figure, error)
}

var measurements = []measurement{
	{"start", true, measureStart}, {"idle", true, measureIdle}, {"failover", true, measureFailover},
	{"describe", false, measureDescribe}, {"commits", true, measureCommits}, {"servers", true, measureServers},
	{"observers", false, measureObservers}, {"tools", true, measureTools}, {"dump", false, measureDump},
	{"million", false, measureMillion}, {"recover", false, measureRecover},
	{"topics", false, measureTopics}, {"fencing", false, measureFencing},
	{"large", false, measureLarge}, {"secured", false, measureSecured},
}

func run(names []string) (missed bool, err error) {
	scratch, err := os.MkdirTemp("", "kstorage-bench-")
	if err != nil {
		return false, err
	}
	defer os.RemoveAll(scratch)
	l, version, err := newLab(scratch)
	if err != nil {
		return false, err
	}
	selected := slices.DeleteFunc(slices.Clone(measurements), func(m measurement) bool {
		return len(names) > 0 && !slices.Contains(names, m.name)
	})
	if *baselinePath != "" {
		selected = []measurement{{"two builds", false, measureBaseline}}
	}
	if slices.ContainsFunc(selected, func(m measurement) bool { return m.rivals }) {
		if err := l.buildRivals(); err != nil {
			return false, err
		}
	}
	var figures []*figure
	for _, m := range selected {
		fmt.Fprintf(os.Stderr, "bench: measuring %s\n", m.name)
		f, err := m.measure(l)
		if err != nil {
			return false, fmt.Errorf("%s: %w", m.name, err)
		}
		figures = append(figures, f...)
	}
	fmt.Printf("Apache Kafka %s, %s, %d CPUs\n\n", version, runtime.Version(), runtime.NumCPU())
	if len(figures) > 0 {
		if missed, err = markdown(os.Stdout, figures); err != nil {
			return missed, err
		}
	}
	for _, g := range l.grids {
		m, err := g.markdown(os.Stdout)
		if err != nil {
			return missed, err
		}
		missed = missed || m
	}
	return missed, nil
}

// lab has the programs, and the folder for their nodes.
type lab struct {
	scratch, kstorage string
	commands          map[system]func(config string) *exec.Cmd                            // run a node
	features          map[system]func(arguments ...string) *exec.Cmd                      // kfeatures and kafka-features
	java              func(memory []string, logLevel string, command ...string) *exec.Cmd // runs a class of Kafka's
	clusters          int
	grids             []*grid
}

func newLab(scratch string) (l *lab, version string, err error) {
	version, jars, err := kafkajars.Get("interop/pom.xml")
	if err != nil {
		return nil, "", err
	}
	logging, err := filepath.Abs("interop/java/log4j2.properties")
	if err != nil {
		return nil, "", err
	}
	build := exec.Command("go", "build", "-trimpath", "-tags", "urfave_cli_no_docs", "-ldflags", "-s -w",
		"-o", scratch, "./cmd/kstorage", "./cmd/kfeatures")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return nil, "", fmt.Errorf("build kstorage and kfeatures: %w\n%s", err, out)
	}
	l = &lab{scratch: scratch, kstorage: filepath.Join(scratch, "kstorage")}
	l.java = func(memory []string, logLevel string, command ...string) *exec.Cmd {
		return exec.Command("java", slices.Concat(memory, []string{
			"-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
			"-XX:+ExplicitGCInvokesConcurrent", "-Djava.awt.headless=true",
			"-Dinterop.log.level=" + logLevel, "-Dlog4j2.configurationFile=" + logging,
			"-cp", filepath.Join(jars, "*"),
		}, command)...)
	}
	l.commands = map[system]func(string) *exec.Cmd{
		ours: func(config string) *exec.Cmd { return exec.Command(l.kstorage, "start", "--config", config) },
		kafka: func(config string) *exec.Cmd {
			return l.java([]string{"-Xmx1G", "-Xms1G"}, "info", "kafka.Kafka", config)
		},
	}
	l.features = map[system]func(...string) *exec.Cmd{
		ours: func(arguments ...string) *exec.Cmd {
			return exec.Command(filepath.Join(scratch, "kfeatures"), arguments...)
		},
		kafka: func(arguments ...string) *exec.Cmd {
			command := append([]string{"org.apache.kafka.tools.FeatureCommand"}, arguments...)
			return l.java([]string{"-Xmx256M"}, "warn", command...)
		},
	}
	l.commands[oursInside] = func(config string) *exec.Cmd { return exec.Command(l.program("commit"), "node", config) }
	l.commands[kafkaNow] = l.commands[kafka]
	return l, version, nil
}
