//go:build interop && linux

package examples

import (
	"fmt"
	"io"
	"net"
	"net/rpc"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"

	"kstorage/interop/examples/recipes"
)

// tool is the model of docker or kubectl.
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

// forwardCommand is the main function of docker and kubectl, which are links to the test program.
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

// sh runs a script in which the program name is run. It returns the output, and fails the test if any call has failed.
func (h *host) sh(name string, run tool, script string) string {
	h.Helper()
	out, failed := h.try(name, run, script)
	if failed || h.Failed() {
		h.Fatalf("the script has failed:\n%s", out)
	}
	return out
}

// try is sh for a script that may fail.
//
// It follows the advice of recover to run again if the brokers still use the address of an earlier container. Whether
// they call in time depends on Java's cache and on their backoff.
func (h *host) try(name string, run tool, script string) (printed string, failed bool) {
	h.Helper()
	const attempts = 4
	for range attempts {
		printed, failed = h.tryOnce(name, run, script)
		if !failed || !strings.Contains(printed, "may still use the old one") {
			break
		}
		h.Log(printed)
	}
	return printed, failed
}

func (h *host) tryOnce(name string, run tool, script string) (printed string, failed bool) {
	h.Helper()
	h.Log(script)
	server := rpc.NewServer()
	bin := newDir()
	var callFailed atomic.Bool // bash -e misses a failure before && or |
	h.must(server.RegisterName("tool", tool(func(args []string, stdin []byte, out output) error {
		err := run(args, stdin, out)
		if err != nil {
			callFailed.Store(true)
		}
		return err
	})))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	h.must(err)
	defer listener.Close()
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go server.ServeConn(conn)
		}
	}()
	self, err := os.Executable()
	h.must(err)
	h.must(os.Symlink(self, bin+"/"+name))
	cmd := exec.Command("bash", "-ec", script)
	cmd.Dir = h.dir
	cmd.Env = []string{"PATH=" + bin + ":/usr/bin:/bin", "EXAMPLES_TOOL=" + listener.Addr().String()}
	out, err := cmd.CombinedOutput()
	return string(out), err != nil || callFailed.Load()
}

func (h *host) page() recipes.Page {
	text, err := os.ReadFile("../../docs/containers.md")
	h.must(err)
	return recipes.Page(text)
}

func (h *host) blocks(heading string) []string { return h.page().Blocks(heading) }

func (h *host) read(name string) string {
	text, err := os.ReadFile(h.dir + "/" + name)
	h.must(err)
	return string(text)
}

// edit replaces the first occurrence of old in the copy of an example.
func (h *host) edit(name, old, new string) {
	h.Helper()
	text := h.read(name)
	if !strings.Contains(text, old) {
		h.Fatalf("%s lacks %q", name, old)
	}
	h.write(name, strings.Replace(text, old, new, 1))
}

func (h *host) write(name, text string) {
	h.must(os.WriteFile(h.dir+"/"+name, []byte(text), 0o644))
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
