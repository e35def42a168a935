package cluster

// Test is the part of testing.TB that shows logs. The benchmarks import this package, and are no tests.
type Test interface {
	Cleanup(func())
	Failed() bool
	Logf(format string, args ...any)
}

// KillAfter kills the nodes when the test ends, and prints their logs if it has failed.
func KillAfter(t Test, nodes ...*Node) {
	t.Cleanup(func() {
		for _, n := range nodes {
			if n.Process != nil {
				n.KillAndReport(t)
			}
		}
	})
}

// KillAndReport kills the process, and prints the end of its log if the test has failed.
func (p *Process) KillAndReport(t Test) {
	state := "was running"
	if p.Ended() {
		state = "had ended (" + p.cmd.ProcessState.String() + ")"
	}
	p.Kill()
	if t.Failed() {
		t.Logf("%v", p.Fault("%s", state))
	}
}
