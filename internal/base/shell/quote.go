package shell

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Quote returns the text that a shell reads as this one word. It adds quotes only if a shell needs them.
func Quote(word string) string {
	switch {
	case !utf8.ValidString(word) || strings.ContainsFunc(word, isInvisible):
		return quoteBytes(word)
	case word == "" || word[0] == '=' || strings.ContainsFunc(word, isSpecial): // zsh expands =NAME to a path
		return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	return word
}

func quoteAll(words []string) []string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = Quote(word)
	}
	return quoted
}

func isInvisible(r rune) bool { return !unicode.IsPrint(r) }

func isSpecial(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_=+,.:@%/", r)
}

// quoteBytes spells out a word whose bytes would not survive a terminal or a JSON document. It prefers printf to
// $'…', which Debian's sh lacks. Only line breaks at the end need that form, because a substitution drops them.
func quoteBytes(word string) string {
	body := strings.TrimRight(word, "\n")
	var format strings.Builder
	for _, b := range []byte(body) {
		if b >= utf8.RuneSelf || b == '%' || isSpecial(rune(b)) {
			fmt.Fprintf(&format, `\%03o`, b)
		} else {
			format.WriteByte(b)
		}
	}
	return `"$(printf -- '` + format.String() + `')"` + strings.Repeat(`$'\n'`, len(word)-len(body))
}
