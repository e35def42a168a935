package autoformat

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"kstorage/internal/base/problem"
	"kstorage/internal/testing/shipped"
)

// Kafka exits if its only voter advertises localhost:9093, and listens elsewhere.
func TestLoneControllerIsToldToCorrectTheShippedList(t *testing.T) {
	for _, address := range []string{"localhost:9193", "k1.lan:9093"} {
		file := shipped.Server.Without("log.dirs").With(
			"listeners=PLAINTEXT://:9092,CONTROLLER://"+address,
			"advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://"+address)
		run := func(f shipped.File) (err error) {
			o := debianHost(t, f.String())
			o.Waits = func(*problem.Problem) {}
			synctest.Test(t, func(t *testing.T) { _, err = Run(t.Context(), o) })
			return err
		}
		line := listKey + "=" + address
		p, isProblem := errors.AsType[*problem.Problem](run(file))
		if !isProblem || !strings.Contains(p.Fix, "set "+line+"\n") || strings.Contains(p.Fix, "advertised.listeners") {
			t.Fatalf("want the advice to set %s, got %#v", line, p)
		}
		if err := run(file.With(line)); err != nil {
			t.Errorf("with %s: %v", line, err)
		}
	}
}

// Kafka tolerates this slip, because a lone controller never asks its bootstrap servers.
func TestLoneControllerIsToldToCorrectItsEntry(t *testing.T) {
	run := func(t *testing.T, entry string) (err error) {
		o := debianHost(t, shipped.Server.Without("log.dirs").With(listKey+"="+entry).String())
		o.Waits = func(*problem.Problem) {}
		synctest.Test(t, func(t *testing.T) { _, err = Run(t.Context(), o) })
		return err
	}
	for entry, want := range map[string]string{
		"localhost:9092": "localhost:9092 in the list has the port of this node's listener PLAINTEXT; " + joinExisting +
			"\nonly for a new cluster, replace that entry with localhost:9093 on all nodes\n",
		"localhost:9039": "if this node is an initial voter, correct its entry in " + listKey +
			", or put that entry into advertised.listeners if it is right\n",
	} {
		p, isProblem := errors.AsType[*problem.Problem](run(t, entry))
		if !isProblem || !strings.Contains(p.Fix, want) {
			t.Errorf("%s: want the advice %q, got %#v", entry, want, p)
		}
	}
	if err := run(t, "localhost:9093"); err != nil {
		t.Errorf("with the corrected entry: %v", err)
	}
}
