package nodetest

import (
	"context"
	"os/exec"
	"time"

	"kstorage/internal/testing/cluster"
)

// Former names of what is in package cluster.

const Patience = cluster.Timeout

type Process = cluster.Process

var (
	Trace, Build, BuildPlain           = cluster.Trace, cluster.Build, cluster.BuildPlain
	Loopback, LoopbackOf, FreshPort    = cluster.Loopback, cluster.LoopbackOf, cluster.FreshPort
	Get, QuorumState, AwaitControllers = cluster.Get, cluster.QuorumState, cluster.AwaitControllers
)

func Launch(path, name, dir, _ string, env []string, args ...string) (*Process, error) {
	return cluster.Start(name, &exec.Cmd{Path: path, Args: append([]string{program}, args...), Dir: dir, Env: env})
}

func Pause(ctx context.Context) error {
	time.Sleep(cluster.Interval)
	return ctx.Err()
}
