package cli

// StdoutIsTerminal reports whether stdout is a terminal, to which a command must not write binary data.
func (w World) StdoutIsTerminal() bool {
	_, terminal := w.Stdout.(*escapingWriter)
	return terminal
}
