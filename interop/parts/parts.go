// Package parts serves the tests with real parts: Kafka's own tests, Kubernetes, Active Directory and others. These
// tests have the build tag parts, and a make target each. They never skip, because whoever runs one has asked for it.
package parts

import (
	"os/exec"
	"testing"
)

// Program returns the path of a program on the PATH. Without one, it fails the test, and says how to install it.
func Program(t testing.TB, name, install string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		t.Fatalf("%s is not on the PATH: %s", name, install)
	}
	return path
}
