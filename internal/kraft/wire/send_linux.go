package wire

import (
	"cmp"
	"syscall"

	"golang.org/x/sys/unix"
)

// maxUnsentBytes is what the kernel takes of a payload before the client has room for it. Without this limit it takes
// up to 4 MiB for each connection, which count against a container's memory. Unlike a fixed send buffer, which Kafka
// has, it does not slow down a long link.
const maxUnsentBytes = 128 << 10

// maxSendfileBytes limits one system call, so that many slow reads within it do not pass for one that hangs.
const maxSendfileBytes = 256 << 10

// limitUnsent applies maxUnsentBytes to a socket. A socket that refuses it works all the same.
func limitUnsent(socket uintptr) {
	unix.SetsockoptInt(int(socket), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsentBytes)
}

// sendFile sends bytes of a file without copying them, and returns their number. It stops early if sendfile fails,
// which may be the fault of the disk or of the client. Copying the rest shows which. Its error is that of a wait.
func (c *connection) sendFile(file syscall.Conn, position int64, sizeBytes int) (sent int, err error) {
	source, err := file.SyscallConn()
	if err != nil {
		return 0, nil
	}
	// close cancels ctx and then reads sendingFile. So either it sees this, or the check below sees its cancellation.
	c.sendingFile.Store(true)
	defer c.sendingFile.Store(false)
	if c.ctx.Err() != nil {
		return 0, nil
	}
	var turnErr error
	err = c.socket.Write(func(socket uintptr) (done bool) {
		for sent < sizeBytes {
			turnErr = c.takeTurn()
			if turnErr != nil {
				break
			}
			n, err := sendfile(socket, source, position+int64(sent), min(sizeBytes-sent, maxSendfileBytes))
			if err == unix.EAGAIN {
				c.beginWait()
				return false
			}
			if n <= 0 {
				break
			}
			sent += n
		}
		return true
	})
	return sent, cmp.Or(turnErr, err)
}

// sendfile makes one system call. It holds the file only meanwhile, so that a deleted file can be closed.
func sendfile(socket uintptr, source syscall.RawConn, position int64, sizeBytes int) (n int, err error) {
	closed := source.Control(func(file uintptr) {
		n, err = unix.Sendfile(int(socket), int(file), &position, sizeBytes)
	})
	if closed != nil {
		return 0, closed
	}
	return n, err
}

// hasStoppedSending reports whether the client has closed its side. Unlike hasHungUp, it sees that behind unread bytes,
// such as the alert with which a TLS client ends. socket may be nil.
func hasStoppedSending(socket syscall.RawConn) bool {
	if socket == nil {
		return false
	}
	polled := []unix.PollFd{{Events: unix.POLLRDHUP}}
	socket.Control(func(fd uintptr) {
		polled[0].Fd = int32(fd)
		unix.Poll(polled, 0)
	})
	return polled[0].Revents&unix.POLLRDHUP != 0
}
