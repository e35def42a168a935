//go:build interop && linux

package examples

import (
	"fmt"
	"io"
	"net"
	"net/rpc"
	"os"
	"strings"
)

// tool is the model of kubectl.
type tool func(args []string, stdin []byte, out output) error

// output is where a command writes.
type output struct{ stdout, stderr io.Writer }

func combined(w io.Writer) output { return output{w, w} }

// Call is a command line on its way from a script to the test.
type Call struct {
	Args  []string
	Stdin []byte
}

// Result is the outcome of a Call.
type Result struct{ Stdout, Stderr, Error string }

// Run serves forwardCommand.
func (run tool) Run(call Call, result *Result) error {
	var stdout, stderr strings.Builder
	if err := run(call.Args, call.Stdin, output{&stdout, &stderr}); err != nil {
		result.Error = fmt.Sprintf("%q: %v\n", call.Args, err)
	}
	result.Stdout = stdout.String()
	result.Stderr = stderr.String()
	return nil
}

// forwardCommand is the main function of kubectl, which is a link to the test program.
func forwardCommand() int {
	stdin, _ := io.ReadAll(os.Stdin)
	var result Result
	client, err := rpc.Dial("tcp", os.Getenv("EXAMPLES_TOOL"))
	if err == nil {
		err = client.Call("tool.Run", Call{os.Args[1:], stdin}, &result)
	}
	if err != nil {
		result.Error = err.Error()
	}
	fmt.Print(result.Stdout)
	fmt.Fprint(os.Stderr, result.Stderr, result.Error)
	return min(len(result.Error), 1)
}

// serve makes a tool available to the scripts of the site, as the program name.
func (s *site) serve(name string, run tool) {
	server := rpc.NewServer()
	s.must(server.RegisterName("tool", run))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	s.must(err)
	s.Cleanup(func() { listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go server.ServeConn(conn)
		}
	}()
	self, err := os.Executable()
	s.must(err)
	bin := newDir()
	s.must(os.Symlink(self, bin+"/"+name))
	s.env = []string{"PATH=" + bin + ":/usr/bin:/bin", "EXAMPLES_TOOL=" + listener.Addr().String()}
}

// cut reports whether args begin with the words of prefix, and removes them if so.
func cut(args *[]string, prefix string) bool {
	n := len(strings.Fields(prefix))
	if len(*args) < n || strings.Join((*args)[:n], " ") != prefix {
		return false
	}
	*args = (*args)[n:]
	return true
}
