package cli

import (
	"slices"
	"strings"
)

// The parser stops at the first mistake, but advice must fit the whole call. So this file reads all of its words again,
// without judging them.

// call is what Args keeps for advice.
type call struct {
	grammar *Grammar
	words   []string // all arguments, with those of argument files
	secret  bool     // a credential may be among them, so no message may repeat one
}

// options returns the options of the command or its action, with those that the application has for its commands.
func (a *Args) options() []option {
	if a.Command == "" {
		return table(a.grammar.App.Flags)
	}
	known := a.grammar.shared()
	for _, list := range a.grammar.OptionLists(a.Topic()) {
		known = append(known, table(list.Flags)...)
	}
	return known
}

// optionsIn returns the options that a word names: one for a long name, and maybe several for short ones.
func (a *Args) optionsIn(word string) (found []option) {
	if !looksLikeOption(word) {
		return nil
	}
	known := a.options()
	if a.Command == "" {
		known = append(known, a.grammar.movable()...)
	}
	word, _, _ = strings.Cut(word, "=")
	if name, isLong := strings.CutPrefix(word, "--"); isLong {
		found = matchOption(known, name)
		if len(found) != 1 {
			return nil
		}
		return found
	}
	for _, letter := range word[1:] {
		i := slices.IndexFunc(known, func(o option) bool { return o.short == string(letter) })
		if i < 0 {
			return nil
		}
		found = append(found, known[i])
		if !known[i].switchOnly { // the rest is its value
			break
		}
	}
	return found
}

// takesNextWord reports whether a word is the whole name of an option with a value.
func (a *Args) takesNextWord(word string) bool {
	found := a.optionsIn(word)
	isName := !strings.Contains(word, "=") && (strings.HasPrefix(word, "--") || len(word) == len("-c"))
	return isName && len(found) == 1 && !found[0].switchOnly
}

// withoutOption returns the value that a word has after its option, as in -cFILE. Any other word stays whole.
func (a *Args) withoutOption(word string) string {
	found := a.optionsIn(word)
	if found == nil || found[len(found)-1].switchOnly {
		return word
	}
	if strings.HasPrefix(word, "--") {
		_, value, _ := strings.Cut(word, "=")
		return value
	}
	return strings.TrimPrefix(word[1+len(found):], "=")
}

// sortWords returns the long names of the call's options, and the words that are neither an option nor its value.
func (a *Args) sortWords() (options, others []string) {
	for i := 0; i < len(a.words); i++ {
		found := a.optionsIn(a.words[i])
		if found == nil {
			others = append(others, a.words[i])
			continue
		}
		for _, o := range found {
			options = append(options, o.long)
		}
		if i+1 < len(a.words) && isValue(found[0], a.words[i+1]) && a.takesNextWord(a.words[i]) {
			i++
		}
	}
	if a.Typed(Config) { // it may be a bare file
		options = append(options, Config)
	}
	return options, others
}

// has reports whether the call has one of these options among its words.
func (a *Args) has(longs ...string) bool {
	options, _ := a.sortWords()
	return slices.ContainsFunc(longs, func(long string) bool { return slices.Contains(options, long) })
}

// mayReplaceFile reports whether a stray word or the value of an unknown option names an existing file, which the
// command would replace if that word got --output.
func (a *Args) mayReplaceFile() bool {
	if _, writesFile := a.takes("output"); !writesFile || a.has("output") {
		return false
	}
	_, others := a.sortWords()
	if len(others) > 0 && strings.HasPrefix(a.Command, others[0]) { // a directory may have the name of the command
		others = others[1:]
	}
	return slices.ContainsFunc(others, func(word string) bool {
		_, value, _ := strings.Cut(word, "=")
		return exists(word) || exists(value)
	})
}

// excludes reports whether the call rules an option out.
func (a *Args) excludes(long string) bool {
	if long == "output" && a.mayReplaceFile() {
		return true
	}
	rivals := a.grammar.rivals(long)
	if a.Action != "add-controller" { // its --config describes the new controller, and does not name the cluster
		rivals = append(rivals, othersInGroups(a.grammar.Clashing, long)...)
	}
	return len(rivals) > 0 && a.has(rivals...)
}

// takes returns an option of the command by its long name.
func (a *Args) takes(long string) (o option, found bool) {
	known := a.options()
	i := slices.IndexFunc(known, func(o option) bool { return o.long == long })
	if i < 0 {
		return option{}, false
	}
	return known[i], true
}

// mayAdd reports whether advice may name an option: the command takes it, and the call neither has nor excludes it.
func (a *Args) mayAdd(long string) bool {
	_, isKnown := a.takes(long)
	confirmsRecovery := long == ClusterID && a.Command == "recover"
	return isKnown && !confirmsRecovery && !a.has(long) && !a.excludes(long)
}
