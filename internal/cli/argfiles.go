package cli

import (
	"slices"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/textfile"
)

// maxFileLines limits the lines of all argument files together, because one file can include another many times.
const maxFileLines = 100_000

// expand replaces each argument @FILE by the lines of FILE, which may contain @FILE again. open has the files that are
// being read, to find one that includes itself. With an error, it returns args unchanged.
func (p *parser) expand(args, open []string) ([]string, *problem.Problem) {
	var out []string
	for _, arg := range args {
		name, ok := strings.CutPrefix(arg, "@")
		if !ok || name == "" {
			out = append(out, arg)
			continue
		}
		if slices.Contains(open, name) {
			return args, Usage("the argument file %s includes itself", p.out.Shown(name))
		}
		b, err := textfile.Read(name)
		if err != nil {
			e := Usage("cannot read the argument file %s: %s", p.out.Shown(name), disk.Reason(err))
			e.Fix = textfile.Fix(err,
				"an argument @FILE stands for the lines of FILE; if it is a value, write --option=@value")
			return args, e
		}
		if len(b) == 0 {
			continue
		}
		text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(b))
		lines := strings.SplitN(strings.TrimSuffix(text, "\n"), "\n", maxFileLines+1)
		p.lines += len(lines)
		if p.lines > maxFileLines {
			return args, Usage("the argument file %s exceeds the limit of %d lines for all files",
				p.out.Shown(name), maxFileLines)
		}
		p.out.secret = p.out.secret || holdSecret(lines)
		expanded, e := p.expand(lines, append(open, name))
		if e != nil {
			return args, e
		}
		out = append(out, expanded...)
	}
	return out, nil
}
