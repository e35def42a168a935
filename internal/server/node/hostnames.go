package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"sync"
	"syscall"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/hostport"
	"kstorage/internal/base/nss"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/config"
)

// CheckNames resolves the hosts that a start needs. The host of a listener must resolve. That of another controller may
// begin to resolve when its node starts, so it causes a warning only if Kafka may resolve it and this program cannot.
//
// As in a start, only the timeouts of resolv.conf limit a lookup. A shorter limit would end it before the resolver has
// asked its next server.
func CheckNames(ctx context.Context, c *config.Config, controllers []string) (warnings []string, err error) {
	listenerErrs := make([]error, len(c.Listeners))
	gaps := make([]*nss.Gap, len(controllers))
	var lookups sync.WaitGroup
	for i, l := range c.Listeners {
		lookups.Go(func() {
			address := hostport.Join(l.Host, l.Port)
			if err := Resolve(ctx, address); err != nil {
				listenerErrs[i] = cannotListen(l.Name, address, err)
			}
		})
	}
	for i, address := range controllers {
		lookups.Go(func() { gaps[i] = nss.Find(Resolve(ctx, address)) })
	}
	lookups.Wait()
	for i, gap := range gaps {
		if gap != nil {
			warnings = append(warnings, fmt.Sprintf("the node cannot reach the controller at %s: %s; %s",
				controllers[i], gap.Reason(), gap.Fix()))
		}
	}
	return warnings, errors.Join(listenerErrs...)
}

// Resolve returns an error if host:port has a host that does not resolve.
func Resolve(ctx context.Context, address string) error {
	host, _, _ := net.SplitHostPort(address)
	if host == "" {
		return nil
	}
	_, err := net.DefaultResolver.LookupHost(ctx, host)
	return err
}

// cannotListen explains why the node cannot bind the address of a listener.
func cannotListen(listener, address string, err error) error {
	cause := err
	if failed, ok := errors.AsType[*net.OpError](err); ok {
		cause = failed.Err // without the address
	}
	reason := disk.Reason(cause)
	fix := "set listeners to an address of this host and a port that this user may open"
	if errors.Is(err, syscall.EADDRINUSE) {
		fix = fmt.Sprintf("stop the process that uses this port (%s shows it), or set listeners to another port",
			showPortUser(runtime.GOOS, address))
	}
	if gap := nss.Find(err); gap != nil {
		reason = gap.Reason()
		fix = gap.Fix()
	}
	return &problem.Problem{
		What:  fmt.Sprintf("cannot listen on %s: %s", address, reason),
		Where: "listeners: " + listener,
		Fix:   fix,
		Err:   err,
	}
}

// showPortUser returns the command that shows which process listens on the port of address. macOS has no ss.
func showPortUser(goos, address string) shell.Command {
	if goos == "darwin" {
		_, port, _ := net.SplitHostPort(address)
		return shell.Program("lsof", "-i", ":"+port)
	}
	return shell.Program("ss", "-ltnp")
}
