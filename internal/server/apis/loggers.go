package apis

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/acl"
)

const rootLogger = "root"

// LogLevels are the levels by Kafka's names.
var LogLevels = map[string]slog.Level{
	"TRACE": slog.LevelDebug - 4, "DEBUG": slog.LevelDebug, "INFO": slog.LevelInfo,
	"WARN": slog.LevelWarn, "ERROR": slog.LevelError, "FATAL": slog.LevelError + 4,
}

// RootLogger is the only logger of a node, as a BROKER_LOGGER resource (KIP-412).
type RootLogger struct {
	Logger *slog.Logger
	Level  *slog.LevelVar // nil: the node has no such resource
}

func (l RootLogger) describe(names []string) []kmsg.DescribeConfigsResponseResourceConfig {
	if l.Level == nil || (len(names) > 0 && !slices.Contains(names, rootLogger)) {
		return nil
	}
	c := kmsg.NewDescribeConfigsResponseResourceConfig()
	c.Name, c.Source = rootLogger, kmsg.ConfigSourceDynamicBrokerLoggerConfig
	current := l.Level.Level()
	for name, level := range LogLevels {
		if level == current {
			c.Value = &name
		}
	}
	return []kmsg.DescribeConfigsResponseResourceConfig{c}
}

func (l RootLogger) check(s kmsg.IncrementalAlterConfigsRequestResourceConfig) problem {
	switch {
	case s.Op != kmsg.IncrementalAlterConfigOpSet && s.Op != kmsg.IncrementalAlterConfigOpDelete:
		why := fmt.Sprintf("%s operation is not allowed for the BROKER_LOGGER resource", s.Op)
		return problem{kerr.InvalidRequest.Code, why}
	case s.Name != rootLogger || l.Level == nil:
		return problem{kerr.InvalidConfig.Code, "Logger " + s.Name + " does not exist!"}
	case s.Op == kmsg.IncrementalAlterConfigOpDelete || s.Value == nil:
		return problem{kerr.InvalidRequest.Code, "Removing the log level of the root logger is not allowed"}
	}
	if _, ok := LogLevels[*s.Value]; !ok {
		return problem{kerr.InvalidConfig.Code, fmt.Sprintf("Cannot set the log level of root to %s as it is not a "+
			"supported log level. Valid log levels are %s",
			*s.Value, strings.Join(slices.Sorted(maps.Keys(LogLevels)), ", "))}
	}
	return problem{}
}

// set logs the change at a level that is still enabled, so that no client silences the log unnoticed.
func (l RootLogger) set(name string, r *wire.Request) {
	attrs := append([]slog.Attr{slog.String("to", name)}, Sender(r)...)
	l.Logger.LogAttrs(context.Background(), max(l.Level.Level(), slog.LevelInfo), "Log level changed", attrs...)
	l.Level.Set(LogLevels[name])
}

// loggers changes the log level of this node.
func (c *configChange) loggers(r *kmsg.IncrementalAlterConfigsRequestResource, validateOnly bool) problem {
	if !c.from.may(c.loggerOp, acl.Cluster) {
		return deniedCluster
	}
	refused := checkNodeID(c.nodeID, r.ResourceName, "Unexpected node id. Expected %d, but received %s")
	for _, s := range r.Configs {
		if refused.code == 0 {
			refused = c.root.check(s)
		}
	}
	if refused.code == 0 && len(r.Configs) > 0 && !validateOnly {
		c.root.set(*r.Configs[0].Value, c.request) // the names are distinct, so root is the only one
	}
	return refused
}
