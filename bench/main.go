//go:build bench && linux

// Command bench compares kstorage with Apache Kafka and other consensus systems, on one machine and in one run:
//
//	go run -tags urfave_cli_no_docs,bench ./bench [-prepare | -quick | -warmup FACTOR | -baseline FILE] [SECTION]...
//
// docs/benchmarks.md has the method of the sections that run by default. These run only by name:
//
//	observers  A leader with 1,000 observers: the time until they know of a commit, and its memory and CPU time.
//	replay     The start of a controller on a log of 1,000,000 records.
//	secured    A new connection and a BrokerRegistration with TLS, with SASL and with 10,000 ACLs.
//	scale      The cost of each partition, at 200,000 and at 2,000,000 partitions.
//	logging    The part of the rate of CreateTopics that the log level INFO costs.
//	backup     backup, dump --state, kfeatures plan and status --can-stop on 400,000 partitions.
//	links      A snapshot over slow and mixed links. With -baseline, it fails on 10% more time or many more timeouts.
//
// Each section prints a Markdown table of medians when it ends. The samples and the missed goals go to standard error.
// A section has its own process, so the run goes on if it fails or hangs; the exit code is then 1.
// To publish a run, replace the tables of docs/benchmarks.md and the README's rows, and run `make docs`.
//
// The benchmark needs a JDK, OpenSSL, and Maven until Kafka's jars are fetched (see package kafkajars).
package main

import (
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"

	"kstorage/internal/testing/cluster"
)

var (
	prepare = flag.Bool("prepare", false, "fetch and compile what the sections need, and measure nothing")
	quick   = flag.Bool("quick", false, "check that the sections work, at sizes whose figures mean nothing")
)

// programsVariable is set for the process of a section. It names the directory of the programs.
const programsVariable = "BENCH_PROGRAMS"

// sized returns full, or small with -quick.
func sized[T any](full, small T) T {
	if *quick {
		return small
	}
	return full
}

func main() {
	flag.Parse()
	log.SetFlags(log.Ltime)
	selected, err := selectSections(flag.Args())
	if err != nil {
		log.Fatal(err)
	}
	if programs := os.Getenv(programsVariable); programs != "" {
		err = runSection(selected[0], programs)
	} else {
		err = run(selected)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func run(selected []section) (failures error) {
	programs, err := os.MkdirTemp("", "kstorage-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(programs)
	l, version, err := newLab(programs)
	if err != nil {
		return err
	}
	log.Printf("Apache Kafka %s, %s, %d CPUs", version, runtime.Version(), runtime.NumCPU())
	for _, s := range selected {
		log.Printf("section %s, about %d s", s.name, s.seconds)
		err := l.build(append(s.programs, "kstorage")...)
		if err == nil && !*prepare {
			err = l.spawnSection(s)
		}
		if err != nil {
			fmt.Printf("Section %s FAILED.\n\n", s.name)
			failures = errors.Join(failures, fmt.Errorf("section %s: %w", s.name, err))
		}
	}
	return failures
}

// spawnSection runs a section in a child process. Its nodes end with that process.
func (l *lab) spawnSection(s section) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	defer os.RemoveAll(l.scratch)
	syscall.Sync() // earlier writes must not slow down the section's fsyncs
	cmd := exec.Command(self, fmt.Sprint("-quick=", *quick), fmt.Sprint("-warmup=", *warmUpFactor),
		"-baseline="+*baselinePath, s.name)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), programsVariable+"="+l.programs), os.Stdout, os.Stderr
	p, err := cluster.Start(s.name, cmd)
	if err != nil {
		return err
	}
	defer p.Kill()
	select {
	case <-p.Done():
	case <-time.After(s.timeout()):
		return fmt.Errorf("not finished after %v", s.timeout())
	}
	if !cmd.ProcessState.Success() {
		return errors.New(cmd.ProcessState.String())
	}
	return nil
}

func runSection(s section, programs string) error {
	l, _, err := newLab(programs)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(l.scratch, 0o755); err != nil {
		return err
	}
	all, err := s.measure(l)
	if len(all) > 0 {
		logDetails(all)
		fmt.Println(table(s.name, all))
	}
	return err
}
