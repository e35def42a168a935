package nodetest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// watchedT passes on all that the programs of a script print. testscript reveals that only in its verbose log.
type watchedT struct {
	*testing.T
	watch func(output string)
}

func (t watchedT) Verbose() bool { return true }

func (t watchedT) Run(name string, f func(testscript.T)) {
	t.T.Run(name, func(sub *testing.T) { f(watchedT{sub, t.watch}) })
}

// scriptLine matches a line of the log that quotes the script.
var scriptLine = regexp.MustCompile(`(?m)^([>#]|\[background\]|FAIL:) .*`)

func (t watchedT) Log(args ...any) {
	log := fmt.Sprint(args...)
	for _, output := range scriptLine.Split(log, -1) {
		isReference := strings.Contains(output, "Usage:\n") || strings.Contains(output, "\ncomplete -")
		if !isReference {
			t.watch(output)
		}
	}
	if !testing.Verbose() { // like testscript, show only the last phase
		log = log[strings.LastIndex(log, "\n# ")+1:]
	}
	t.T.Log(log)
}

// watchLogs passes on the logs of the script's nodes when the script ends.
func watchLogs(e *testscript.Env, watch func(output string)) {
	e.Defer(func() {
		for name := range e.Values[nodesKey{}].(*nodes).processes {
			log, _ := os.ReadFile(filepath.Join(e.WorkDir, name+".log")) // the script may have removed it
			watch(string(log))
		}
	})
}
