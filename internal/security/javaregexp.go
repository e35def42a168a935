package security

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// patternToken matches the next part of a Java pattern: a quotation, a named class, an escape, the start of a special
// group or of a set, an intersection, or a character. A ] directly after [ is a character.
var patternToken = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?s)\\Q.*?(?:\\E|\z)|\\p\{\w+\}|\\x[0-7]|\\.|\(\?(?:[a-zA-Z-]*[:)]|<\w+>)|\[\^?\]?|&&|.`)
})

// javaClasses has the members of the classes that Go lacks under Java's names.
var javaClasses = map[string]string{
	`\p{Lower}`: "[:lower:]", `\p{Upper}`: "[:upper:]", `\p{Alpha}`: "[:alpha:]", `\p{Digit}`: "[:digit:]",
	`\p{Alnum}`: "[:alnum:]", `\p{Punct}`: "[:punct:]", `\p{XDigit}`: "[:xdigit:]", `\p{L}`: `\pL`, `\p{N}`: `\pN`,
	`\h`: `\t\p{Zs}\x{180e}`,
}

// foldsToASCII has the Kelvin sign and the long s. With (?i), Go matches them as k and s, and Java does not.
const foldsToASCII = "\u212a\u017f"

// translation turns a Java pattern into one that means the same in Go, for names without line breaks.
type translation struct {
	inSet       bool // the position is inside [ ]
	ignoresCase bool // a flag i has occurred
}

func (t *translation) pattern(java string) (string, error) {
	var out strings.Builder
	for _, token := range patternToken().FindAllString(java, -1) {
		text, err := t.token(token)
		if err != nil {
			return "", err
		}
		out.WriteString(text)
	}
	return out.String(), nil
}

func (t *translation) token(token string) (string, error) {
	// Java's (?i) covers only ASCII. A bare \x token begins a character beyond ASCII.
	caseDiffers := t.ignoresCase && (token == `\x` || utf8.RuneCountInString(token) < len(token))
	supported := true
	switch class := javaClasses[token]; {
	case class != "" && t.inSet:
		return class, nil
	case class != "":
		return "[" + class + "]", nil
	case token == `\Z`:
		return `\z`, nil
	case caseDiffers && !t.inSet && token[0] != '\\':
		return "(?-i:" + token + ")", nil
	case caseDiffers:
		return "", errors.New("with (?i), a set or an escape with characters beyond ASCII is not supported")
	case token[0] == '\\' && len(token) > 1:
		c := rune(token[1])
		isLiteral := !unicode.IsLetter(c) && !unicode.IsDigit(c)
		supported = isLiteral || strings.ContainsRune("AbBdDsSwWxzQtnrf", c)
	case t.inSet && (token[0] == '[' || token == "&&"):
		return "", errors.New("a set inside of [ ] in a pattern is not supported")
	case t.inSet:
		t.inSet = token != "]"
	case token[0] == '[':
		t.inSet = true
	case strings.HasPrefix(token, "(?") && token[2] != '<':
		supported = strings.Trim(token, "(?ims-:)") == ""
		t.ignoresCase = t.ignoresCase || strings.Contains(token, "i")
	}
	if !supported {
		return "", fmt.Errorf("%s in a pattern is not supported", token)
	}
	return token, nil
}
