package monitor

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	maxEvents     = 64
	maxEventBytes = 1 << 10 // of the message and of the attributes; longer ones are cut
)

// Event is a line of the log.
type Event struct {
	Time  time.Time
	Level slog.Level
	Text  string // the message
	Attrs string // key=value pairs
}

// Events keeps the last lines of a log with level Info or higher. It is safe for concurrent use.
type Events struct {
	mu   sync.Mutex
	last []Event // at most maxEvents, the newest first
}

// Recent returns the events, the newest first.
func (e *Events) Recent() []Event {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.last)
}

func (e *Events) add(event Event) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.last = slices.Insert(e.last[:min(len(e.last), maxEvents-1)], 0, event)
}

// Handler returns a handler that records each line and passes it on to next.
func (e *Events) Handler(next slog.Handler) slog.Handler {
	return &eventHandler{Handler: next, events: e}
}

type eventHandler struct {
	slog.Handler // the next one
	events       *Events
	attrs        string // from WithAttrs
	group        string // the prefix of keys, from WithGroup
}

func (h *eventHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelInfo {
		var b strings.Builder
		b.WriteString(h.attrs)
		r.Attrs(func(a slog.Attr) bool {
			appendAttr(&b, h.group, a)
			return b.Len() <= maxEventBytes
		})
		text, attrs := cut(r.Message, maxEventBytes), cut(b.String(), maxEventBytes)
		h.events.add(Event{Time: r.Time, Level: r.Level, Text: text, Attrs: attrs})
	}
	return h.Handler.Handle(ctx, r)
}

func (h *eventHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	var b strings.Builder
	b.WriteString(h.attrs)
	for _, a := range attrs {
		appendAttr(&b, h.group, a)
	}
	return &eventHandler{h.Handler.WithAttrs(attrs), h.events, b.String(), h.group}
}

func (h *eventHandler) WithGroup(name string) slog.Handler {
	return &eventHandler{h.Handler.WithGroup(name), h.events, h.attrs, h.group + name + "."}
}

func appendAttr(b *strings.Builder, group string, a slog.Attr) {
	if a.Equal(slog.Attr{}) {
		return
	}
	if b.Len() > 0 {
		b.WriteByte(' ')
	}
	b.WriteString(group + a.Key + "=" + a.Value.Resolve().String())
}

// cut returns s as valid UTF-8, cut to n bytes and an ellipsis if it is longer.
func cut(s string, n int) string {
	s = strings.ToValidUTF8(s, "\uFFFD")
	if len(s) <= n {
		return s
	}
	return strings.ToValidUTF8(s[:n], "") + "…"
}
