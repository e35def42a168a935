package cli

import (
	"os"
	"slices"
	"strings"

	"kstorage/internal/base/problem"
)

// This file handles the words in parser.args that belong to no option.

// takeBare makes a word the value of the option in Grammar.Bare. Of several words it takes the only file, so that the
// error blames just the others.
func (p *parser) takeBare(long string, known []option) *problem.Problem {
	var files, others []string
	for _, word := range p.args {
		if len(p.args) == 1 || looksLikeFile(word) {
			files = append(files, word)
		} else {
			others = append(others, word)
		}
	}
	if len(files) != 1 {
		return nil
	}
	if p.mayBePartOfSecret(files[0]) {
		e := p.leftOver(known)
		e.Fix += "\nif the argument is the file for --" + long + ", check its path"
		return e
	}
	p.args = others
	return p.add(option{long: long}, files[0], "--"+long)
}

// leftOver returns the error for the words in p.args, which the command does not take.
func (p *parser) leftOver(known []option) *problem.Problem {
	e := Usage("unrecognized arguments:")
	for _, word := range p.args {
		e.What += " " + p.shown(word)
	}
	missing := p.missing(known)
	switch {
	case p.secret:
		quote := AddScram
		if p.out.Typed(Override) && !p.out.Typed(AddScram) {
			quote = Override
		}
		e.Fix = "put the value of --" + quote + " in single quotes, so that the shell does not split it"
	case slices.Contains(p.args, "true") || slices.Contains(p.args, "false"):
		e.Fix = "a switch takes no value: pass the option alone for true, and leave it out for false"
	case missing != "": // the word may be a file name that lacks its option
		e.Fix = missing
	case slices.ContainsFunc(known, func(o option) bool { return o.long == Config }):
		e.Fix = p.out.FixStrayFile(p.args)
	}
	return e
}

// FixStrayFile returns the fix for words that a command with the option --config does not take. It is "" unless one of
// them may have been meant for that option.
func (a *Args) FixStrayFile(words []string) string {
	if a.Typed(Config) || !slices.ContainsFunc(words, looksLikeFile) {
		return ""
	}
	if a.Typed(BootstrapServer) || a.Typed(BootstrapController) {
		return "a client's properties file needs --command-config before it, and a node's configuration file --config"
	}
	return "a node's configuration file needs --config before it"
}

// looksLikeFile reports whether a word names a file that exists, or a properties file.
func looksLikeFile(word string) bool {
	if strings.HasSuffix(word, ".properties") {
		return true
	}
	info, err := os.Stat(word)
	return err == nil && !info.IsDir()
}

// mayBePartOfSecret reports whether a word may be a credential without its option, or the rest of a password that the
// shell has split. An error about a file by that name would print it.
func (p *parser) mayBePartOfSecret(word string) bool {
	takesSecret := p.out.Typed(AddScram) || p.out.Typed(Override)
	mayBeCredential := takesSecret || strings.ContainsAny(word, "=[]")
	if !p.secret || !mayBeCredential {
		return false
	}
	_, err := os.Stat(word)
	return err != nil
}
