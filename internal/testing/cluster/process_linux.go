package cluster

import (
	"cmp"
	"syscall"
)

// endWithParent keeps a signal that the caller has chosen, with which a process can clean up.
func endWithParent(a *syscall.SysProcAttr) { a.Pdeathsig = cmp.Or(a.Pdeathsig, syscall.SIGKILL) }
