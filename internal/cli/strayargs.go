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
func (p *parser) takeBare(bare BareOption, known []option) *problem.Problem {
	long := bare.Name
	takesAnyWord := len(p.args) == 1 && !bare.Optional
	var files, others []string
	for _, word := range p.args {
		if takesAnyWord || looksLikeFile(word) {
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
		e.AddFix("if the argument is the file for --" + long + ", check its path")
		return e
	}
	p.args = others
	return p.add(option{long: long}, files[0], "--"+long)
}

// leftOver returns the error for the words in p.args, which the command does not take.
func (p *parser) leftOver(known []option) *problem.Problem {
	e := Usage("unrecognized arguments:")
	for _, word := range p.args {
		e.What += " " + p.out.Shown(word)
	}
	switch {
	case p.out.secret:
		e.Fix = p.out.fixStraySecret(p.args)
	case slices.Contains(p.args, "true") || slices.Contains(p.args, "false"):
		e.Fix = "a switch takes no value: pass the option alone for true, and leave it out for false"
	default:
		e.Fix = p.out.FixStray(p.args)
	}
	if e.Fix == "" && !p.out.mayReplaceFile() { // the word may be the value of a required option
		e.Fix = p.missing(known)
	}
	return e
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
	if setsPlugin(word) {
		return true
	}
	takesSecret := p.out.Typed(AddScram) || p.out.Typed(Override)
	mayBeCredential := takesSecret || strings.ContainsAny(word, "=[]")
	if !p.out.secret || !mayBeCredential {
		return false
	}
	return !exists(word)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
