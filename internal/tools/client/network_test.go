package client

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
)

// network has the nodes by address. Nothing listens at other addresses.
type network map[string]server

// server returns the response to a request, both as frames without their length. It returns nil to close the
// connection, and silence to send nothing.
type server func(frame []byte) []byte

var silence = []byte{}

func (n network) dial(_ context.Context, addr string) (net.Conn, error) {
	serve := n[addr]
	if serve == nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		for {
			request, err := wire.ReadFrame(far, wire.MaxFrame, nil)
			if err != nil {
				return
			}
			response := serve(request)
			if response == nil {
				return
			}
			if len(response) == 0 {
				continue
			}
			response, isLast := bytes.CutSuffix(response, lastResponse)
			length := uint32(len(response))
			if _, err := far.Write(append([]byte{byte(length >> 24), byte(length >> 16), byte(length >> 8), byte(length)},
				response...)); err != nil || isLast {
				return
			}
		}
	}()
	return near, nil
}

var lastResponse = []byte("the server closes the connection after this")

// closeAfter makes a server close the connection when it has sent a response.
func closeAfter(response []byte) []byte { return append(response, lastResponse...) }

// cutOff returns a dialer that, from a time on, has no route to the addresses with a prefix.
func cutOff(n network, prefix string, from time.Time) wire.DialFunc {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		if strings.HasPrefix(addr, prefix) && time.Now().After(from) {
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ENETUNREACH)}
		}
		return n.dial(ctx, addr)
	}
}

var (
	errSilent = errors.New("no response")
	errClosed = errors.New("closed")
)

// speaks returns a node that serves some APIs with a function, which returns errSilent or errClosed instead of a
// response. changes alter its ApiVersions response.
func speaks(
	t *testing.T, keys []int16, respond func(kmsg.Request) (kmsg.Response, error),
	changes ...func(*kmsg.ApiVersionsResponse),
) server {
	return func(frame []byte) []byte {
		header, body, err := wire.DecodeRequestHeader(frame)
		if err != nil {
			t.Error(err)
			return nil
		}
		q := kmsg.RequestForKey(header.Key)
		q.SetVersion(header.Version)
		if err := q.ReadFrom(body); err != nil {
			t.Error(err)
			return nil
		}
		var r kmsg.Response
		if _, ok := q.(*kmsg.ApiVersionsRequest); ok {
			versions := q.ResponseKind().(*kmsg.ApiVersionsResponse)
			for _, key := range keys {
				versions.ApiKeys = append(versions.ApiKeys,
					kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: kmsg.RequestForKey(key).MaxVersion()})
			}
			for _, change := range changes {
				change(versions)
			}
			r = versions
		} else {
			r, err = respond(q)
		}
		switch err {
		case errSilent:
			return silence
		case errClosed:
			return nil
		}
		r.SetVersion(header.Version)
		return wire.AppendResponse(nil, r, header.CorrelationID)[4:]
	}
}
