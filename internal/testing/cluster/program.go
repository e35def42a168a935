package cluster

import (
	"os"
	"syscall"
)

// WriteProgram writes a script that a test then runs. No process starts meanwhile: the child would keep the file open
// for writing until its exec, and the script would fail with "text file busy".
func WriteProgram(path, text string) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return os.WriteFile(path, []byte(text), 0o755)
}
