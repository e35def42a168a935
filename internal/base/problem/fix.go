package problem

import (
	"slices"
	"strings"
)

// This file has all ways to extend a fix, and to lay it out. No code decides by the words of What or Fix, so that a
// change of wording changes no behaviour. A caller that must tell problems apart uses a typed cause in Err.

// AddFix adds a line to the end of the fix.
func (p *Problem) AddFix(line string) { p.Fix = Lines(p.Fix, line) }

// Lines returns the fix that has these lines. It leaves out the empty ones.
func Lines(lines ...string) string {
	isEmpty := func(line string) bool { return line == "" }
	return strings.Join(slices.DeleteFunc(slices.Clone(lines), isEmpty), "\n")
}

// Warning returns What and the fix on one line.
func (p *Problem) Warning() string {
	if p.Fix == "" {
		return p.What
	}
	return p.What + "; " + p.FixOnOneLine()
}

// FixOnOneLine returns the fix for a text that has no line breaks. A line that ends with a colon introduces the next.
func (p *Problem) FixOnOneLine() string {
	return strings.NewReplacer(":\n", ": ", "\n", "; ").Replace(p.Fix)
}

// FixIndented returns the fix for the place after a label. Each further line begins with this many blanks.
func (p *Problem) FixIndented(blanks int) string {
	return strings.ReplaceAll(p.Fix, "\n", "\n"+strings.Repeat(" ", blanks))
}
