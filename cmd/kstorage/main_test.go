package main

import (
	"cmp"
	"flag"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"kstorage/internal/cli"
	"kstorage/internal/testing/nodetest"
)

// calledAs is the path of this program. testscript.Main reduces os.Args[0] to the name.
var calledAs = os.Args[0]

func TestMain(m *testing.M) {
	nodetest.DropPowerOverFiles()
	flag.Set("test.parallel", "8") // the scripts wait for their nodes, most of the time
	program := func() { os.Exit(run(os.Args[1:], testWorld())) }
	testscript.Main(m, map[string]func(){
		"kstorage":                 program,
		"kafka-storage":            program,
		"kafka-storage.sh":         program,
		"kafka-metadata-quorum.sh": program,
		lockHolder:                 holdLock,
	})
}

// testWorld returns the machine with three settings for tests: KSTORAGE_TEST_SEED fixes ids and salts,
// KSTORAGE_TEST_TIME the clock, in seconds since 1970, and KSTORAGE_TEST_HOST the host name, by default localhost.
func testWorld() cli.World {
	w := cli.Machine()
	w.CalledAs = calledAs
	w.LocalHostName = func() string { return cmp.Or(os.Getenv("KSTORAGE_TEST_HOST"), "localhost") }
	if seed, err := strconv.ParseUint(os.Getenv("KSTORAGE_TEST_SEED"), 10, 8); err == nil {
		w.Random = rand.NewChaCha8([32]byte{byte(seed)})
	}
	if seconds, err := strconv.ParseInt(os.Getenv("KSTORAGE_TEST_TIME"), 10, 64); err == nil {
		w.Now = func() time.Time { return time.Unix(seconds, 0).UTC() }
	}
	return w
}
