package cli

import "fmt"

// Progress shows one line on stderr, if that is a terminal. The next line replaces it, and "" erases it.
func (s *Session) Progress(text string) {
	if terminal, ok := s.Stderr.(*escapingWriter); ok && !s.JSON {
		s.noting.Lock()
		defer s.noting.Unlock()
		fmt.Fprintf(terminal.out, "%-32s\r", oneLine(text))
	}
}
