package main

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/cli"
	"kstorage/internal/kraft/wire"
)

const kafkaName = "kafka-features.sh"

const plainLogin = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n" +
	`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";`

// callThrough runs the program by a name, with a client's settings, in the network of dial.
func callThrough(t *testing.T, dial wire.DialFunc, name, settings, args string) outcome {
	file := filepath.Join(t.TempDir(), "client.properties")
	must(t, os.WriteFile(file, []byte(settings), 0o600))
	w := cli.Machine()
	w.CalledAs = name
	w.Dial = dial
	return callIn(w, nil, append([]string{"--command-config", file}, strings.Fields(args)...)...)
}

// portThat returns a network in which serve gets each connection, which is then closed.
func portThat(serve func(net.Conn)) wire.DialFunc {
	return func(context.Context, string) (net.Conn, error) {
		client, server := net.Pipe()
		go func() {
			defer server.Close()
			serve(server)
		}()
		return client, nil
	}
}

func TestWaitForAbsentCluster(t *testing.T) {
	const setting = "default.api.timeout.ms=90000"
	refuses := func(context.Context, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }
	closes := portThat(func(net.Conn) {})
	tests := []struct {
		dial                    wire.DialFunc
		name, settings, command string
		wait                    time.Duration
		fix                     string
	}{
		{refuses, program, "", "describe", 5 * time.Second, "is running"},
		{refuses, kafkaName, "", "describe", time.Minute, "is running"},
		{refuses, program, setting, "upgrade --latest", 90 * time.Second, "is running"},
		{refuses, kafkaName, setting, "describe --timeout 15s", 15 * time.Second, "is running"},
		{refuses, kafkaName, setting, "plan", 5 * time.Second, "is running"},
		{refuses, program, "", "upgrade --latest --wait", time.Minute, "is running"},
		{refuses, program, "", "upgrade --release-version 4.4 --wait", time.Minute, "is running"},
		{refuses, program, "", "downgrade --release-version 4.4 --wait", time.Minute, "is running"},
		{closes, program, "", "describe", 5 * time.Second, "security.protocol"},
		{closes, program, "", "upgrade --release-version 4.4 --timeout 15s", 15 * time.Second, "security.protocol"},
		{closes, kafkaName, "security.protocol=SSL", "describe", time.Minute, "security.protocol"},
		{closes, kafkaName, plainLogin, "disable --feature a", time.Minute, "security.protocol"},
	}
	for _, tt := range tests {
		synctest.Test(t, func(t *testing.T) {
			got := callThrough(t, tt.dial, tt.name, tt.settings, "--bootstrap-server b:1 "+tt.command)
			hasWaited := got.took <= tt.wait && got.took >= tt.wait-time.Second // less the last backoff
			if got.exit != 1 || !hasWaited || !strings.Contains(got.stderr, tt.fix) {
				t.Errorf("%s %s with %q: %+v", tt.name, tt.command, tt.settings, got)
			}
		})
	}
}

// Repeated logins could lock the user's account.
func TestLoginThatIsCutOffIsNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logins atomic.Int32
		dial := portThat(func(conn net.Conn) {
			wire.ReadFrame(conn, wire.MaxFrame, nil)
			body := kmsg.NewPtrSASLHandshakeResponse().AppendTo(make([]byte, 4)) // after the correlation id 0
			conn.Write(append([]byte{0, 0, 0, byte(len(body))}, body...))
			if _, err := wire.ReadFrame(conn, wire.MaxFrame, nil); err == nil {
				logins.Add(1)
			}
		})
		got := callThrough(t, dial, kafkaName, plainLogin, "--bootstrap-server b:1 describe --timeout 1m")
		if got.exit != 1 || logins.Load() != 1 {
			t.Errorf("%d logins: %+v", logins.Load(), got)
		}
	})
}

func TestWaitForNodeThatIsNotListed(t *testing.T) {
	onFakeTime(t, func(t *testing.T, q *quorum) {
		for name, wait := range map[string]time.Duration{program: 0, kafkaName: time.Minute} {
			got := callThrough(t, q.dial, name, "", "--bootstrap-controller "+q.addresses(1)+" describe --node-id 9")
			if (got.took-wait).Abs() > time.Second || !strings.Contains(got.stderr, "there is no node 9") {
				t.Errorf("%s: %+v", name, got)
			}
		}
	})
}
