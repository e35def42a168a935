//go:build interop

package main

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// The ports that the servers of the cases advertise. The proxy has them, and a server listens behind it.
const (
	brokerPort     = 21092
	controllerPort = 21093
	behind         = 100 // is added to the ports
)

// deadPorts are those at which the cases expect no listener.
var deadPorts = []int{21998, 21999}

func address(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }

var ownAddresses = regexp.MustCompile(`(?m)^(listeners|controller\.quorum\..*)=.*`)

func behindProxy(properties string) string {
	move := strings.NewReplacer(address(brokerPort), address(brokerPort+behind),
		address(controllerPort), address(controllerPort+behind))
	return ownAddresses.ReplaceAllStringFunc(properties, move.Replace)
}

// frame is a request or a response, without its length.
type frame struct {
	Port          int    `json:"port"`
	Connection    int    `json:"conn"`
	Kind          string `json:"kind"`
	Key           uint16 `json:"apiKey"`
	Version       uint16 `json:"apiVersion"`
	CorrelationID uint32 `json:"correlationId"`
	Hex           string `json:"hex"`
}

// proxy passes connections on to the server, and keeps the frames of Kafka's admin client.
type proxy struct {
	listeners []net.Listener

	mu      sync.Mutex
	clients []net.Conn // in the order of their first requests
	frames  []frame
}

// startProxy fails if a port of the cases is taken, so that no case changes the levels of another cluster.
func startProxy() (*proxy, error) {
	p := &proxy{}
	for _, port := range append([]int{brokerPort, controllerPort}, deadPorts...) {
		listener, err := net.Listen("tcp", address(port))
		if err != nil {
			p.close()
			return nil, fmt.Errorf("the recordings need port %d: %w", port, err)
		}
		if slices.Contains(deadPorts, port) {
			listener.Close()
			continue
		}
		p.listeners = append(p.listeners, listener)
		go p.accept(listener, port)
	}
	return p, nil
}

func (p *proxy) close() {
	for _, listener := range p.listeners {
		listener.Close()
	}
}

func (p *proxy) accept(listener net.Listener, port int) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		go p.serve(client, port)
	}
}

// serve passes on one request at a time, which is how Kafka handles them too.
func (p *proxy) serve(client net.Conn, port int) {
	defer client.Close()
	server, err := net.Dial("tcp", address(port+behind))
	if err != nil {
		return
	}
	defer server.Close()
	for {
		request, err := readFrame(io.TeeReader(client, server))
		if err != nil {
			return
		}
		var withLength bytes.Buffer
		response, err := readFrame(io.TeeReader(server, &withLength))
		if err != nil {
			return
		}
		if isOfAdminClient(request) {
			p.keep(client, port, request, response)
		}
		if _, err := withLength.WriteTo(client); err != nil {
			return
		}
	}
}

// isOfAdminClient is false for the requests of the broker, which reaches its controller through the proxy too.
func isOfAdminClient(request []byte) bool {
	const clientIDAt = 10
	return len(request) > clientIDAt && bytes.HasPrefix(request[clientIDAt:], []byte("adminclient"))
}

func readFrame(r io.Reader) ([]byte, error) {
	var size uint32
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	var data bytes.Buffer
	_, err := io.CopyN(&data, r, int64(size))
	return data.Bytes(), err
}

func (p *proxy) keep(client net.Conn, port int, request, response []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.Contains(p.clients, client) {
		p.clients = append(p.clients, client)
	}
	add := func(kind string, data []byte) {
		p.frames = append(p.frames, frame{
			Port: port, Connection: slices.Index(p.clients, client) + 1, Kind: kind,
			Key: binary.BigEndian.Uint16(request), Version: binary.BigEndian.Uint16(request[2:]),
			CorrelationID: binary.BigEndian.Uint32(request[4:]), Hex: hex.EncodeToString(data),
		})
	}
	add("request", request)
	add("response", response)
}

// take returns the frames since its last call.
func (p *proxy) take() []frame {
	p.mu.Lock()
	defer p.mu.Unlock()
	frames := p.frames
	p.frames = nil
	p.clients = nil
	return frames
}

// wireFile returns the path of the case's frames. They are recorded if that file exists.
func (g *golden) wireFile() string {
	return filepath.Join("testdata/golden/wire", strings.TrimSuffix(filepath.Base(g.path), ".txtar")+".jsonl")
}

func (g *golden) saveFrames(frames []frame) error {
	command, _ := g.find("cmd")
	documents := []any{map[string]any{"cmd": lines(command)}}
	for _, f := range frames {
		documents = append(documents, f)
	}
	return writeJSONLines(g.wireFile(), documents)
}
