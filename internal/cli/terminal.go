package cli

import (
	"fmt"
	"io"
	"os"
	"sync"
	"unicode"
	"unicode/utf8"

	"golang.org/x/sys/unix"
)

// escapeOnTerminal protects a terminal from control characters in ids, racks and names, which clients choose. Files and
// pipes get the same bytes as from Kafka's tools.
func escapeOnTerminal(f *os.File) io.Writer {
	if _, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ); err != nil {
		return f
	}
	return &escapingWriter{out: f}
}

// escapingWriter writes control characters other than newline and tab as \uXXXX, which keeps JSON valid, and bytes that
// are not UTF-8 as U+FFFD.
type escapingWriter struct {
	mu      sync.Mutex
	out     io.Writer
	partial []byte // the start of a character that the next write completes
}

func (w *escapingWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var escaped []byte
	rest := append(w.partial, p...)
	for utf8.FullRune(rest) {
		r, size := utf8.DecodeRune(rest)
		rest = rest[size:]
		isLayout := r == '\n' || r == '\t'
		isControl := unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)
		if isControl && !isLayout {
			escaped = fmt.Appendf(escaped, `\u%04x`, r)
		} else {
			escaped = utf8.AppendRune(escaped, r)
		}
	}
	w.partial = rest
	if _, err := w.out.Write(escaped); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Field returns a value for one line of a result. On a terminal it also escapes newlines and tabs, which the stream
// cannot distinguish from those of the layout.
func (w World) Field(text string) string {
	if _, terminal := w.Stdout.(*escapingWriter); terminal {
		return oneLine(text)
	}
	return text
}

// Hint is Note for a text that only a person needs. It prints nothing unless stderr is a terminal.
func (s *Session) Hint(text string) {
	if _, isTerminal := s.Stderr.(*escapingWriter); isTerminal {
		s.Note(text)
	}
}
