package node

import (
	"net"
	"os"
)

// Notify reports a state such as READY=1 or STOPPING=1 to the service manager, if there is one. As sd_notify does, it
// sends a datagram to the socket that NOTIFY_SOCKET names. It ignores errors, because the node works without a manager.
func Notify(state string) {
	socket := os.Getenv("NOTIFY_SOCKET")
	if socket == "" {
		return
	}
	conn, err := net.Dial("unixgram", socket) // a leading @ names an abstract socket, for Go as for systemd
	if err != nil {
		return
	}
	defer conn.Close()
	conn.Write([]byte(state))
}
