//go:build interop

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"kstorage/internal/testing/cluster"
)

const featureCases = "testdata/golden/features"

// recordFeatureTool records the runs of kafka-features, and for some of them the frames.
func recordFeatureTool(k *kafka) error {
	all, err := readGoldens(featureCases)
	if err != nil {
		return err
	}
	proxy, err := startProxy()
	if err != nil {
		return err
	}
	defer proxy.close()
	jvm, err := k.startHost()
	if err != nil {
		return err
	}
	defer jvm.Kill()
	s := &server{kafka: k, jvm: jvm, proxy: proxy}
	for _, g := range all {
		if err := s.record(g); err != nil {
			return fmt.Errorf("%s: %w", g.path, err)
		}
		if err := g.save(); err != nil {
			return err
		}
	}
	return nil
}

// server is the cluster of one node that kafka-features talks to. Cases share it until one changes its levels.
type server struct {
	kafka  *kafka
	jvm    *host
	proxy  *proxy
	option string // with which kafka-features reaches the node
	setup  string // the cluster sections of the cases that can use the server
	levels string // the output of describe after that setup
}

var changesLevels = regexp.MustCompile(`(?m)^(upgrade|downgrade|disable)$`)

func (s *server) record(g *golden) error {
	if _, ok := g.find("cluster/format"); !ok {
		return g.run(s.kafka, featureTool)
	}
	if err := s.prepare(g); err != nil {
		return err
	}
	s.proxy.take()
	if err := g.run(s.kafka, featureTool); err != nil {
		return err
	}
	if exists(g.wireFile()) {
		if err := g.saveFrames(s.proxy.take()); err != nil {
			return err
		}
	}
	if command, _ := g.find("cmd"); !changesLevels.MatchString(command) {
		return nil
	}
	levels, err := s.describe()
	g.add("describe", levels)
	if levels != s.levels {
		s.setup = ""
	}
	return err
}

// prepare gives the case the server that it describes.
func (s *server) prepare(g *golden) (err error) {
	dir := filepath.Join(s.kafka.scratch, "cluster")
	properties := g.section("cluster/server.properties", dir)
	format := g.section("cluster/format", dir)
	before := g.section("cluster/before", dir)
	if s.setup == properties+format+before {
		return nil
	}
	s.setup = properties + format + before
	s.option = "--bootstrap-controller=" + address(controllerPort)
	if strings.Contains(properties, address(brokerPort)) {
		s.option = "--bootstrap-server=" + address(brokerPort)
	}
	if err := s.replace(dir, properties, lines(format)); err != nil {
		return err
	}
	for _, command := range lines(before) {
		if _, err := s.kafka.tools.output(featureTool, strings.Fields(command)...); err != nil {
			return err
		}
	}
	s.levels, err = s.describe()
	return err
}

// quickRestarts shortens the start and the stop of a server, and spares the memory of its log cleaner.
const quickRestarts = "broker.heartbeat.interval.ms=100\ncontrolled.shutdown.enable=false\n" +
	"log.cleaner.dedupe.buffer.size=2097152\n"

func (s *server) replace(dir, properties string, format []string) error {
	if _, err := s.jvm.output("EmbeddedServer", "stop"); err != nil {
		return err
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	file := filepath.Join(dir, "server.properties")
	if err := writeFile(file, []byte(quickRestarts+behindProxy(properties))); err != nil {
		return err
	}
	if _, err := s.kafka.tools.output(storageTool, format...); err != nil {
		return err
	}
	if _, err := s.jvm.output("EmbeddedServer", "start", file); err != nil {
		return err
	}
	// A controller completes its start before it has loaded its own bootstrap records.
	return cluster.Poll(100*time.Millisecond, func(context.Context) error {
		_, err := s.kafka.tools.output(featureTool, s.option, "describe")
		return err
	})
}

// settleLimit is the longest wait for a new epoch.
const settleLimit = 5 * time.Second

// describe returns the levels. A node shows a change a moment after the response, so describe waits for the next epoch.
// Each periodic NoOpRecord raises a broker's epoch. A controller's rises only with a change, so its wait may run out.
func (s *server) describe() (string, error) {
	first, err := s.kafka.tools.output(featureTool, s.option, "describe")
	levels := first
	deadline := time.Now().Add(settleLimit)
	for err == nil && levels == first && time.Now().Before(deadline) {
		time.Sleep(100 * time.Millisecond)
		levels, err = s.kafka.tools.output(featureTool, s.option, "describe")
	}
	return s.kafka.generalize(levels), err
}
