package problem

import "strings"

// IsTypo reports whether word is not name, but was probably meant to be: it differs in one character too many, missing
// or wrong, in two that are swapped, or only in case and in what separates the parts.
func IsTypo(word, name string) bool {
	if word == name {
		return false
	}
	a, b := plain.Replace(strings.ToLower(word)), plain.Replace(strings.ToLower(name))
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	oneEdit := len(a) <= 1 && len(b) <= 1
	swapped := len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
	return oneEdit || swapped
}

// DidYouMean returns a question with the name of which word is a typo, or "".
func DidYouMean(word string, names []string) string {
	for _, name := range names {
		if IsTypo(word, name) {
			return "did you mean " + name + "?"
		}
	}
	return ""
}

var plain = strings.NewReplacer("_", ".", "-", ".")
