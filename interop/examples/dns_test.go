//go:build interop && linux

package examples

import (
	"encoding/binary"
	"net"
	"strings"
)

// serveDNS responds to queries with A records, or with NXDOMAIN (RFC 1035, section 4.1).
func serveDNS(conn net.PacketConn, lookUp func(name string) []net.IP) {
	for {
		query := make([]byte, 1500)
		_, from, err := conn.ReadFrom(query)
		if err != nil {
			return
		}
		var labels []string
		end := 12
		for ; query[end] != 0; end += 1 + int(query[end]) {
			labels = append(labels, string(query[end+1:][:query[end]]))
		}
		ips := lookUp(strings.Join(labels, "."))
		code := byte(0)
		if ips == nil {
			code = 3
		} else if binary.BigEndian.Uint16(query[end+1:]) != 1 {
			ips = nil // the name has no record of this type
		}
		response := []byte{query[0], query[1], 0x85, 0x80 | code, 0, 1, 0, byte(len(ips)), 0, 0, 0, 0}
		response = append(response, query[12:end+5]...)
		for _, ip := range ips {
			response = append(append(response, 0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 5, 0, 4), ip...)
		}
		conn.WriteTo(response, from)
	}
}
