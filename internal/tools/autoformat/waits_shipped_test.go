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
