package cluster

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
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
	syscall.ForkLock.RLock() // a child would keep the probe's socket open until its exec
	defer syscall.ForkLock.RUnlock()
	for {
		port := 10000 + int(lastPort.Add(1))
		l, err := net.Listen("tcp", address(port))
		if err == nil {
			l.Close()
		}
		if !errors.Is(err, syscall.EADDRINUSE) { // by a process that listens on all addresses
			return port
		}
	}
}

// FreshAddress returns Loopback with a FreshPort.
func FreshAddress() string { return address(FreshPort()) }

func address(port int) string { return Loopback() + ":" + strconv.Itoa(port) }
