package main

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"syscall"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/config"
	"kstorage/internal/disk"
	"kstorage/internal/node"
	"kstorage/internal/problem"
	"kstorage/internal/status"
	"kstorage/internal/textfile"
)

func (s *session) startCommand() *urfave.Command {
	return &urfave.Command{
		Name:     "start",
		Category: own,
		Usage:    "Run a controller for Kafka brokers, or a broker without topics.",
		UsageText: "kstorage start [--config] FILE [OPTIONS]\nkstorage start --auto FILE [OPTIONS]\n" +
			"kstorage start --standalone [OPTIONS]",
		Flags: []urfave.Flag{
			configFlag("standalone"),
			&urfave.BoolFlag{Name: "auto", Usage: "If the node is empty, first format it as format --auto does, " +
				"and wait for the other controllers as long as that takes."},
			&urfave.BoolFlag{Name: "standalone", Usage: "If all log directories are empty, format them as a new cluster " +
				"with a random id and this node as its only controller. Without a configuration, listen on " +
				"localhost:9093 and use ./data."},
			&urfave.StringFlag{Name: "release-version", Usage: "With --auto or --standalone, give a new cluster the " +
				"feature levels of this `RELEASE`, so that its brokers can join. Default: 4.4."},
			&urfave.StringSliceFlag{Name: "add-scram", Usage: "With --auto or --standalone, add a user to a new cluster " +
				"by a SCRAM `CREDENTIAL`, as for format."},
			&urfave.BoolFlag{Name: "dry-run", Usage: "Report all obstacles to a start, and exit with 1 if there are any. " +
				"It locks, binds and writes nothing, so Kafka may still run on this node."},
			&urfave.StringFlag{Name: "log-level", Usage: "Log from this `LEVEL` on: debug, info (the default), warn or error."},
			&urfave.StringFlag{Name: "request-log", Usage: "Append a line of JSON to this `FILE` for each request. " +
				"SIGHUP reopens the file."},
			&urfave.StringFlag{Name: "metrics-listen", Usage: "Serve HTTP at this `ADDRESS`, such as localhost:9404: " +
				"/metrics for Prometheus, /healthz, /readyz, and a status page at /."},
			&urfave.StringFlag{Name: "metrics-config", Usage: "The properties `FILE` that controls access to " +
				"/metrics and the status page: username and password, " +
				"and for TLS the ssl.* settings of a Kafka listener."},
			&urfave.BoolFlag{Name: "allow-mixed-client-instance-ids", Usage: "Serve and log requests whose client " +
				"instance id does not match that of their connection, instead of refusing them with INVALID_REQUEST."},
			&urfave.BoolFlag{Name: "no-early-fencing", Usage: "Fence a crashed broker only when its session expires, as " +
				"Kafka does, and never probe the ports of brokers."},
		},
		Description: `The node runs in the foreground and logs to stderr; with --json, each line is a JSON document.
SIGTERM or SIGINT stops it cleanly. It works in one cluster with nodes of Apache Kafka, which store
the topics.

Pass --auto or --standalone, or format the node before its first start. If the cluster started without
a cluster id, this is not needed for brokers and later controllers: they learn the id from the quorum.

Example:
  kstorage start --auto server.properties
  kstorage start --standalone
  kstorage start server.properties --dry-run`,
		Action: s.start,
	}
}

func (s *session) start(ctx *urfave.Context) error {
	level, err := s.logLevel(ctx)
	if err != nil {
		return err
	}
	if err := s.checkFormatOptions(ctx); err != nil {
		return err
	}
	in, err := s.configInput(ctx, "config")
	if err != nil {
		return err
	}
	builtIn := !ctx.IsSet("config") && !ctx.Bool("config-from-env")
	if builtIn {
		s.useBuiltIn(&in)
	}
	if ctx.Bool("dry-run") {
		s.JSONLines = false
		return s.dryRun(ctx, in)
	}
	conf, err := s.parseConfig(in)
	if err != nil {
		return err
	}
	if err := s.checkVolumes(ctx, conf); err != nil {
		return err
	}
	if w := s.ignoredClusterID(ctx, conf); w != "" {
		s.logger(level).Warn(w)
	}
	if ctx.Bool("standalone") {
		if err := s.formatStandalone(ctx, in, conf, s.logger(level)); err != nil {
			return err
		}
	}
	notify := func(state string) {
		node.Notify(state)
		if builtIn && state == "READY=1" {
			s.Note(s.nextSteps(conf, ctx.String("release-version")))
		}
	}
	return s.withBufferedStderr(func() error { return s.runNode(ctx, in, conf, level, notify) })
}

// runNode runs the node until a signal stops it.
func (s *session) runNode(
	ctx *urfave.Context, in config.Input, conf *config.Config, level *slog.LevelVar, notify func(string),
) error {
	stopped, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	context.AfterFunc(stopped, stop) // a second signal ends the process at once
	log := s.logger(level)
	requestLog, err := s.openRequestLog(stopped, ctx.String("request-log"), log)
	if err != nil {
		return err
	}
	if requestLog != nil {
		defer requestLog.Close()
	}
	if ctx.Bool("auto") {
		if err := s.startAuto(stopped, ctx, in, conf, log); errors.Is(err, context.Canceled) {
			log.Info("Stopped")
			return nil
		} else if err != nil {
			return err
		}
	}
	page, access, err := s.statusPage(ctx)
	if err != nil {
		return err
	}
	if page != nil {
		defer page.Close()
	}
	return node.Run(stopped, node.Options{
		Config:           conf,
		FS:               disk.OS,
		Random:           s.Random,
		Now:              s.Now,
		LocalHostName:    s.LocalHostName,
		Log:              log,
		LogLevel:         level,
		Notify:           notify,
		RequestLog:       requestLog,
		MixedInstanceIDs: ctx.Bool("allow-mixed-client-instance-ids"),
		NoEarlyFencing:   ctx.Bool("no-early-fencing"),
		Status:           page,
		StatusAccess:     access,
		Version:          version,
	})
}

// statusPage returns the listener of the status server and its access rules. Both are nil without --metrics-listen.
func (s *session) statusPage(ctx *urfave.Context) (net.Listener, *status.Access, error) {
	address := ctx.String("metrics-listen")
	access, err := s.statusAccess(ctx)
	if err != nil || address == "" {
		return nil, nil, err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, nil, s.metricsAddressError(address, err)
	}
	return listener, access, nil
}

func (s *session) metricsAddressError(address string, err error) error {
	fix := "pass a free address of this host, such as localhost:9404"
	if errors.Is(err, syscall.EADDRINUSE) {
		fix = "check whether this node is already running; if another program uses the address, " + fix
	}
	if failed, ok := errors.AsType[*net.OpError](err); ok {
		err = failed.Err // without the address, which Where has already
	}
	return &problem.Problem{
		What:  "cannot serve metrics",
		Where: s.From["metrics-listen"] + " " + address + ": " + disk.Reason(err),
		Fix:   fix,
	}
}

// statusAccess checks the options for metrics without binding the address. It returns nil without --metrics-config.
func (s *session) statusAccess(ctx *urfave.Context) (*status.Access, error) {
	listen, file := ctx.String("metrics-listen"), ctx.String("metrics-config")
	address, err := net.ResolveTCPAddr("tcp", listen)
	switch {
	case err != nil:
		return nil, s.metricsAddressError(listen, err)
	case file == "":
		return nil, nil
	case listen == "":
		return nil, &problem.Problem{
			What:  "there are no metrics to protect",
			Where: s.From["metrics-config"] + " " + file,
			Fix:   "pass --metrics-listen too, for example --metrics-listen localhost:9404",
		}
	}
	text, err := textfile.Read(file)
	if err != nil {
		return nil, &problem.Problem{
			What:  "cannot read the access settings for the metrics",
			Where: s.From["metrics-config"] + " " + file + ": " + disk.Reason(err),
			Fix:   "pass a properties file that this user can read",
		}
	}
	return status.ParseAccess(file, string(text), address)
}
