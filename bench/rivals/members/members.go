// Package members has what the nodes of the other systems share: their options and the addresses of the quorum.
package members

import (
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"strings"
)

// Members has the addresses of a quorum's nodes. That of node 1 is the first.
type Members []string

// Main is the main function of a node. It parses the options, calls run, and exits with 1 if run returns an error.
func Main(run func(id uint64, dir string, all Members) error) {
	id := flag.Uint64("id", 0, "the `ID` of this node, at least 1")
	dir := flag.String("dir", "", "the `directory` for its log")
	list := flag.String("members", "", "the `addresses` of all nodes in the order of their ids, separated by commas")
	flag.Parse()
	if err := run(*id, *dir, strings.Split(*list, ",")); err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", filepath.Base(os.Args[0]), err)
		os.Exit(1)
	}
}

// Of returns the address of a node.
func (m Members) Of(id uint64) string { return m[id-1] }

// NoLog returns a logger that discards its output.
func NoLog() *log.Logger { return log.New(io.Discard, "", 0) }
