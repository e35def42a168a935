package main

import (
	"errors"
	"net"
	"syscall"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/nss"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/textfile"
	"kstorage/internal/cli"
	"kstorage/internal/config"
	"kstorage/internal/server/monitor"
)

// metricsOptions are the options of start for the status server.
type metricsOptions struct {
	metricsListen cli.Text
	metricsConfig cli.Text
}

// statusPage returns the listener of the status server and its access rules. Both are nil without --metrics-listen.
func (o *metricsOptions) statusPage(
	read textfile.RawReader, conf *config.Config,
) (net.Listener, *monitor.Access, error) {
	address := o.metricsListen.Value
	access, err := o.statusAccess(read, conf)
	if err != nil || address == "" {
		return nil, nil, err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, nil, o.addressError(err)
	}
	return listener, access, nil
}

func (o *metricsOptions) addressError(err error) error {
	fix := "pass a free address of this host, such as localhost:9404"
	if errors.Is(err, syscall.EADDRINUSE) {
		fix = "check whether this node is already running; if another program uses the address, " + fix
	}
	if failed, ok := errors.AsType[*net.OpError](err); ok {
		err = failed.Err // without the address, which Where has already
	}
	reason := disk.Reason(err)
	if gap := nss.Find(err); gap != nil {
		reason = gap.Reason()
		fix = gap.Fix()
	}
	p := &problem.Problem{
		What:  "cannot serve metrics",
		Where: o.metricsListen.From + " " + o.metricsListen.Value + ": " + reason,
		Fix:   fix,
	}
	if errors.As(err, new(*net.AddrError)) { // the value is no host:port
		p.Err = problem.ErrWrongCall
	}
	return p
}

// statusAccess checks the options for metrics without binding the address. It returns nil without --metrics-config.
// conf is nil if a dry run has found it unusable.
func (o *metricsOptions) statusAccess(read textfile.RawReader, conf *config.Config) (*monitor.Access, error) {
	listen := o.metricsListen.Value
	file := o.metricsConfig.Value
	address, err := net.ResolveTCPAddr("tcp", listen)
	switch {
	case err != nil:
		return nil, o.addressError(err)
	case file == "":
		return nil, nil
	case listen == "":
		return nil, &problem.Problem{
			What:  "there are no metrics to protect",
			Where: o.metricsConfig.From + " " + file,
			Fix:   "pass --metrics-listen too, for example --metrics-listen localhost:9404",
			Err:   problem.ErrWrongCall,
		}
	}
	text, err := read.Text(file)
	if err != nil {
		return nil, &problem.Problem{
			What:  "cannot read the access settings for the metrics",
			Where: o.metricsConfig.From + " " + file + ": " + disk.Reason(err),
			Fix:   textfile.Fix(err, "pass a properties file that this user can read"),
		}
	}
	return monitor.ParseAccess(file, string(text), address, conf.IsPlaceholder)
}
