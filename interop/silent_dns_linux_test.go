//go:build interop

package interop

import (
	"bytes"
	"encoding/binary"
	"net"
	"testing"
)

// TestSilentFirstDNSServer requires that a dry run, like the start, waits until the resolver asks its second server.
func TestSilentFirstDNSServer(t *testing.T) {
	t.Parallel()
	requireMachines(t)
	m := newMachine(t, "")
	listen := func(address string) net.PacketConn {
		conn, err := socketOn(m, net.ListenPacket, "udp4", address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	listen("127.0.0.2:53")
	go resolveToLoopback(listen("127.0.0.3:53"))

	n := newNode(t, t.TempDir(), 1, "controller", []string{"d1"}, "listeners=CONTROLLER://kafka1.test:9093")
	byKstorage.format(t, n.write(t, "controller.quorum.voters=1@kafka1.test:9093"))
	if r := m.kstorage(t, n, "start", "--dry-run"); r.exit != 0 {
		t.Error(r)
	}
	m.startKstorage(t, n).wait(t, started)
}

// resolveToLoopback is a DNS server that gives each name the address 127.0.0.1.
func resolveToLoopback(conn net.PacketConn) {
	const (
		flagsAt, answerCountAt, additionalCountAt, nameAt = 2, 6, 10, 12

		successFlags = 0x8180
		typeA        = "\x00\x01\x00\x01" // with the class IN
		// The question's name, the type, a TTL of a minute, and the address.
		loopback = "\xc0\x0c" + typeA + "\x00\x00\x00\x3c" + "\x00\x04\x7f\x00\x00\x01"
	)
	query := make([]byte, 1500)
	for {
		_, client, err := conn.ReadFrom(query)
		if err != nil {
			return
		}
		typeAt := nameAt + bytes.IndexByte(query[nameAt:], 0) + 1
		response := query[:typeAt+len(typeA)]
		binary.BigEndian.PutUint16(response[flagsAt:], successFlags)
		binary.BigEndian.PutUint16(response[additionalCountAt:], 0)
		if string(response[typeAt:]) == typeA {
			binary.BigEndian.PutUint16(response[answerCountAt:], 1)
			response = append(response, loopback...)
		}
		conn.WriteTo(response, client)
	}
}
