package slips

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
)

// values has an ordinary value for each placeholder in the help. Any other option gets a number.
var values = map[string]string{
	"ADDRESS":       "127.0.0.1:1",
	"ADDRESSES":     "127.0.0.1:1",
	"CREDENTIAL":    "SCRAM-SHA-256=[name=alice,password=secret]",
	"DURATION":      "10ms",
	"FEATURE":       "group.version",
	"FEATURE=LEVEL": "group.version=1",
	"FILE":          NodeFile,
	"KEY=VALUE":     "num.partitions=3",
	"RELEASE":       "4.1",
}

// valuesOf returns an ordinary value of an option, and those that advice could mistake for something else.
func valuesOf(f urfave.Flag) []string {
	if f.Names()[0] == cli.ClusterID {
		return []string{"K1hPz5rNQ3ODiMrn4pLjMA", "-IhPz5rNQ3ODiMrn4pLjMA", "“id”", "id\r"}
	}
	_, placeholder, _ := strings.Cut(f.(urfave.DocGenerationFlag).GetUsage(), "`")
	placeholder, _, _ = strings.Cut(placeholder, "`")
	if placeholder == "FILE" {
		return []string{NodeFile, "/etc/absent/scram.conf", "“file”", "file\r"}
	}
	return []string{cmp.Or(values[placeholder], "2")}
}

// otherMistakes has what stands before and after the option.
var otherMistakes = []struct{ before, after []string }{
	{},
	{before: []string{"--colour"}},
	{after: []string{"--colour"}},
	{after: []string{"4.0", "extra"}},
}

// TestSpellings checks that each spelling of an option with a value prints what --name VALUE prints.
func (p Program) TestSpellings(t *testing.T) {
	p.eachCommand(t, func(t *testing.T, c command) {
		for _, f := range c.options {
			for _, value := range valuesOf(f) {
				c.checkSpellings(t, c.spellings(f, value))
			}
		}
	})
}

func (c command) checkSpellings(t *testing.T, spellings [][]string) {
	for _, m := range otherMistakes {
		want := c.call(slices.Concat(c.words, m.before, spellings[0], m.after))
		for _, spelling := range spellings[1:] {
			args := slices.Concat(c.words, m.before, spelling, m.after)
			if got := c.call(args); got != want {
				t.Errorf("%q gives\n%s\nbut with %q it gives\n%s", args, got, spellings[0], want)
			}
		}
	}
}

// spellings returns the ways to write an option with a value. The first is --name VALUE.
func (c command) spellings(f urfave.Flag, value string) [][]string {
	long := f.Names()[0]
	all := [][]string{{"--" + long, value}, {"--" + long + "=" + value}}
	if name := c.abbreviation(long); name != long {
		all = append(all, []string{"--" + name, value})
	}
	for _, short := range f.Names()[1:] {
		short = "-" + short
		all = append(all, []string{short, value}, []string{short + value}, []string{short + "=" + value})
	}
	return all
}

// abbreviation returns the shortest prefix of an option's name that the parser takes for that option.
func (c command) abbreviation(long string) string {
	noVariable := func(string) (string, bool) { return "", false }
	for n := 1; n < len(long); n++ {
		args, _ := c.Grammar.Canonical([]string{c.words[0], "--" + long[:n] + "=2"}, noVariable)
		if args.Typed(long) {
			return long[:n]
		}
	}
	return long
}
