// Package manual generates the reference pages of the programs from their help texts, for `make docs`. It also
// checks the texts of -h.
package manual

import (
	"fmt"
	"regexp"
	"strings"

	"kstorage/internal/cli"
)

// Topics returns all that has a help text, except for the application: each command, and after it its actions.
func Topics(g *cli.Grammar) (topics []string) {
	for _, c := range g.App.Commands {
		topics = append(topics, c.Name)
		for _, action := range g.Actions[c.Name] {
			topics = append(topics, c.Name+" "+action.Name)
		}
	}
	return topics
}

// Markdown returns a page with the help texts of the application and of its commands.
func Markdown(g *cli.Grammar) string {
	var b strings.Builder
	fmt.Fprintf(&b, "# %s: commands and options\n\nMade from the help texts by `make docs`.\n", g.App.Name)
	b.WriteString("An option that several commands share is explained at the first of them.\n")
	fmt.Fprintf(&b, "With `--json` or `%s`, each command prints [JSON](scripting.md#json).\n", g.Variable("", "json"))
	fmt.Fprintf(&b, "\n```\n%s```\n", g.Help(""))
	explained := explainedOptions{}
	for _, topic := range Topics(g) {
		command := g.App.Name + " " + topic
		help := explained.shorten(command, withoutUniversal(g.Help(topic)))
		if strings.Contains(topic, " ") { // an action, which follows its command
			help = commonOptions.ReplaceAllString(help, "")
		}
		fmt.Fprintf(&b, "\n## %s\n\n```\n%s```\n", command, help)
	}
	return b.String()
}

var commonOptions = regexp.MustCompile(`\nOptions of all actions:\n(?:  .*\n)+`)

// withoutUniversal removes --help and --json, which the page has at its top, and a list of options that is then empty.
func withoutUniversal(help string) string {
	help = regexp.MustCompile(`(?m)^  (-h, --help|--json)\n.*\n`).ReplaceAllString(help, "")
	help = regexp.MustCompile(`(?m)^Options.*:\n(\n|\z)`).ReplaceAllString(help, "")
	return strings.TrimRight(help, "\n") + "\n"
}

// explainedOptions has, for each option with its text, the first command that has it.
type explainedOptions map[string]string

var (
	longOption = regexp.MustCompile(`(?m)^  -.*\n(?:      .*\n){2,}`) // one line of text is as short as a reference
	variable   = regexp.MustCompile(`\s\[\$\w+\]`)
)

// shorten replaces the text of each option that an earlier command has too. The option's variable stays.
func (e explainedOptions) shorten(command, help string) string {
	return longOption.ReplaceAllStringFunc(help, func(option string) string {
		first, isExplained := e[option]
		if !isExplained {
			e[option] = command
			return option
		}
		name, _, _ := strings.Cut(option, "\n")
		return fmt.Sprintf("%s\n      See %s.%s\n", name, first, variable.FindString(option))
	})
}

// Man returns the manual page of the application for section 1, in the format man(7). also names the related page.
func Man(g *cli.Grammar, also string) string {
	var b strings.Builder
	// No hyphenation: readers copy words.
	name := g.App.Name
	about := strings.TrimPrefix(strings.TrimSuffix(g.App.Usage, "."), name+" ")
	fmt.Fprintf(&b, ".TH %s 1 \"\" %s \"User Commands\"\n.nh\n.ad l\n", strings.ToUpper(name), name)
	fmt.Fprintf(&b, ".SH NAME\n%s \\- %s\n", name, roff(about))
	fmt.Fprintf(&b, ".SH SYNOPSIS\n.nf\n%s\n.fi\n", roff(g.App.UsageText))
	b.WriteString(".SH DESCRIPTION\n" + paragraphs(g.App.Description))
	b.WriteString(".SH OPTIONS\n")
	manOptions(g, &b, "")
	b.WriteString(".SH COMMANDS\n")
	for _, topic := range Topics(g) {
		c := g.Lookup(topic)
		fmt.Fprintf(&b, ".SS %s %s\n%s\n.PP\n.nf\n%s\n.fi\n", name, topic, roff(c.Usage), roff(c.UsageText))
		b.WriteString(paragraphs(c.Description))
		manOptions(g, &b, topic)
	}
	b.WriteString(".SH EXIT STATUS\n0 on success, else 1.\n")
	b.WriteString(".SH ENVIRONMENT\nThe variable that sets an option is named beside it. ")
	b.WriteString("An empty variable counts as unset")
	joint := ", except "
	for _, long := range g.EmptyCounts {
		b.WriteString(joint + g.Variable("", long))
		joint = " and "
	}
	b.WriteString(".\n")
	fmt.Fprintf(&b, ".SH SEE ALSO\n.BR %s (1)\n", also)
	return b.String()
}

func manOptions(g *cli.Grammar, b *strings.Builder, topic string) {
	for _, l := range g.OptionLists(topic) {
		fmt.Fprintf(b, ".PP\n%s:\n", roff(l.Title))
		for _, f := range l.Flags {
			name, usage := g.OptionText(topic, f)
			fmt.Fprintf(b, ".TP\n.B %s\n%s\n", roff(name), roff(usage))
		}
	}
}

// paragraphs formats a description. Indented lines stay as they are, the rest is filled.
func paragraphs(text string) string {
	var b strings.Builder
	example := false
	b.WriteString(".PP\n")
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		if indented := strings.HasPrefix(line, "  "); indented != example {
			example = indented
			if example {
				b.WriteString(".RS 4\n.nf\n")
			} else {
				b.WriteString(".fi\n.RE\n")
			}
		}
		if line == "" {
			b.WriteString(".PP\n")
			continue
		}
		b.WriteString(roff(strings.TrimPrefix(line, "  ")) + "\n")
	}
	if example {
		b.WriteString(".fi\n.RE\n")
	}
	return b.String()
}

// roff escapes text: hyphens stay the ASCII character that options need, and no line is a request.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", "\\(ga", "^", `\(ha`, "~", `\(ti`).Replace(text)
	if strings.HasPrefix(text, ".") {
		text = `\&` + text
	}
	return text
}
