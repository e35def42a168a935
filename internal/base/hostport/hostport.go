// Package hostport writes network addresses.
package hostport

import (
	"net"
	"strconv"
)

// Join returns host and port in the form that net.Dial takes, with an IPv6 address in brackets. Settings, records and
// responses each have another type for a port.
func Join[Port int | int32 | uint16](host string, port Port) string {
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}
