package node

import (
	"bytes"
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// warnings counts the log lines about a listener's certificate.
type warnings struct{ atomic.Int32 }

func (w *warnings) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("certificate expires at")) && bytes.Contains(line, []byte(`of="listener PLAINTEXT"`)) {
		w.Add(1)
	}
	return len(line), nil
}

// A certificate that expires while the node runs is logged again each day.
func TestExpiringCertificates(t *testing.T) {
	s := mustLoadSettings(t, combined+`listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT
ssl.keystore.location=../../security/testdata/keystore.p12
ssl.keystore.password=changeit
`)
	config, err := s.Listeners[0].Security.TLS().GetConfigForClient(nil)
	if err != nil {
		t.Fatal(err)
	}
	end := config.Certificates[0].Leaf.NotAfter
	synctest.Test(t, func(t *testing.T) {
		var warned warnings
		start := time.Now()
		now := func() time.Time { return end.AddDate(0, 0, -31).Add(time.Since(start)) }
		n := &node{Options: Options{Log: slog.New(slog.NewTextHandler(&warned, nil)), Now: now}, settings: s}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go n.watchCertificates(ctx, nil)
		for day, want := range []int{0, 1, 2} {
			synctest.Wait()
			if got := int(warned.Load()); got != want {
				t.Errorf("day %d: %d warnings, %d expected", day, got, want)
			}
			time.Sleep(24 * time.Hour)
		}
	})
}
