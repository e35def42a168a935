package nodetest

import (
	"fmt"
	"os"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// DropPowerOverFiles makes file modes apply to root too, which the tests of unreadable files need. Capabilities belong
// to a thread and survive exec, so the process drops them and executes itself again.
func DropPowerOverFiles() {
	if os.Geteuid() != 0 || os.Getenv(PowerDropped) != "" {
		return
	}
	runtime.LockOSThread()
	for _, capability := range []uintptr{unix.CAP_DAC_OVERRIDE, unix.CAP_DAC_READ_SEARCH} {
		if err := unix.Prctl(unix.PR_CAPBSET_DROP, capability, 0, 0, 0); err != nil {
			fmt.Fprintln(os.Stderr, "cannot drop root's capability to ignore file modes:", err)
			os.Exit(1)
		}
	}
	os.Setenv(PowerDropped, "1")
	self, err := os.Executable()
	if err == nil {
		err = syscall.Exec(self, os.Args, os.Environ())
	}
	fmt.Fprintln(os.Stderr, "cannot restart without root's capability to ignore file modes:", err)
	os.Exit(1)
}
