package clustercalls

import (
	"io"
	"net"
	"testing"
)

// publish forwards a port to a node until the test ends, as a container engine does. It closes its first connections,
// as if the node had not started yet.
func publish(t *testing.T, address, node string, closes int) {
	listener, err := net.Listen("tcp", address)
	must(t, err)
	t.Cleanup(func() { listener.Close() })
	go func() {
		for accepted := 0; ; accepted++ {
			conn, err := listener.Accept()
			switch {
			case err != nil:
				return
			case accepted < closes:
				conn.Close()
			default:
				go forward(conn, node)
			}
		}
	}()
}

func forward(client net.Conn, node string) {
	defer client.Close()
	server, err := net.Dial("tcp", node)
	if err != nil {
		return
	}
	go func() {
		io.Copy(server, client)
		server.Close()
	}()
	io.Copy(client, server)
}
