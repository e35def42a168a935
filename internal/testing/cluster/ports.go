package cluster

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
)

// Loopback returns a loopback address that only this process uses. All of 127/8 is available on Linux.
func Loopback() string { return LoopbackOf(os.Getpid()) }

// LoopbackOf returns the address of the process pid. No other process has it while pid is running.
func LoopbackOf(pid int) string {
	return fmt.Sprintf("127.%d.%d.%d", pid>>16&0xff, pid>>8&0xff, pid&0xff)
}

var lastPort atomic.Int32

// FreshPort returns a free port of Loopback, a different one in each call. It is below the ephemeral range, so a node
// that restarts finds it still free.
func FreshPort() int {
	for {
		if port := 10000 + int(lastPort.Add(1)); !inUse(address(port)) { // another process may listen on all addresses
			return port
		}
	}
}

// SharedHost is the source address of connections over loopback, so a controller probes the ports of brokers there.
const SharedHost = "127.0.0.1"

// reservations keeps a UDP socket open for each SharedPort, which excludes other test processes.
var reservations sync.Map

// SharedPort reserves a port of SharedHost until the process ends. It is below the ephemeral range, and above those of
// FreshPort: the controllers of other tests would take its listener for their broker's.
func SharedPort() int {
	for port := 31000; port < 32000; port++ {
		address := SharedHost + ":" + strconv.Itoa(port)
		if lock, err := net.ListenPacket("udp", address); err == nil {
			if reservations.Store(port, lock); !inUse(address) {
				return port
			}
		}
	}
	panic("no free port from 31000 to 31999 on " + SharedHost)
}

func inUse(address string) bool {
	syscall.ForkLock.RLock() // a child would keep the probe's socket open until its exec
	defer syscall.ForkLock.RUnlock()
	l, err := net.Listen("tcp", address)
	if err == nil {
		l.Close()
	}
	return errors.Is(err, syscall.EADDRINUSE)
}

// FreshAddress returns Loopback with a FreshPort.
func FreshAddress() string { return address(FreshPort()) }

func address(port int) string { return Loopback() + ":" + strconv.Itoa(port) }
