package security

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/language"

	"kstorage/internal/base/problem"
)

// rules are those of ssl.principal.mapping.rules, which turn the name of a certificate into that of a principal:
//
//	RULE:PATTERN/REPLACEMENT/[L|U], … , DEFAULT
//
// The first rule counts whose pattern matches the whole name. Then each match in the name is replaced, as by Java's
// String.replaceAll, and the result is written in lower or upper case if the rule says so. DEFAULT takes the name as it
// is.
//
// The patterns are Java's. What Go's package regexp cannot express, such as lookaround, is refused.
type rules []rule

type rule struct {
	whole       *regexp.Regexp // nil: DEFAULT
	first, next *regexp.Regexp // find the first match, and one after the first character, as group 1
	replacement []replacementPart
	change      func(string) string
	ignoresCase bool
}

// replacementPart is a part of a replacement: a literal text, or a group of rule.first and rule.next.
type replacementPart struct {
	text  string
	group int // 0: text
}

func readRules(get Lookup) (rules, error) {
	const key = "ssl.principal.mapping.rules"
	text, where, ok := get(key)
	if !ok {
		text = "DEFAULT"
	}
	rs, err := parseRules(text)
	if err != nil {
		return nil, &problem.Problem{
			What:  fmt.Sprintf("%s: %v", key, err),
			Where: where,
			Fix:   "write for example " + key + "=RULE:^CN=([^,]*),.*$/$1/, DEFAULT",
		}
	}
	return rs, nil
}

// ruleForm matches a rule at the start of a list, with what separates it from the next.
var ruleForm = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^\s*(?:(DEFAULT)|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?))?\s*(?:,|$)`)
})

func parseRules(text string) (rules, error) {
	var rs rules
	for n := 1; text != ""; n++ {
		parts := ruleForm().FindStringSubmatch(text)
		if parts == nil {
			return nil, fmt.Errorf("rule %d is neither DEFAULT nor of the form RULE:PATTERN/REPLACEMENT/", n)
		}
		text = text[len(parts[0]):]
		switch {
		case parts[1] != "":
			rs = append(rs, rule{})
		case strings.Contains(parts[0], "RULE:"):
			r, err := newRule(parts[2], parts[3], parts[4])
			if err != nil {
				return nil, fmt.Errorf("rule %d: %w", n, err)
			}
			rs = append(rs, r)
		}
	}
	if len(rs) == 0 {
		return nil, errors.New("there is no rule, so no certificate would be accepted")
	}
	return rs, nil
}

func newRule(pattern, replacement, change string) (rule, error) {
	r := rule{change: func(s string) string { return s }}
	var t translation
	pattern, err := t.pattern(pattern)
	if err != nil {
		return r, err
	}
	r.ignoresCase = t.ignoresCase
	alone, err := regexp.Compile(pattern) // so that no parenthesis in it can close one of those below
	if err == nil {
		var errs [3]error
		r.whole, errs[0] = regexp.Compile(`\A(?:` + pattern + `)\z`)
		r.first, errs[1] = regexp.Compile(`\A(?s:.*?)(` + pattern + `)`)
		r.next, errs[2] = regexp.Compile(`\A(?s:.)(?s:.*?)(` + pattern + `)`)
		err = cmp.Or(errs[:]...)
	}
	if err != nil {
		reason := strings.TrimPrefix(err.Error(), "error parsing regexp: ")
		return r, errors.New("the pattern is not supported: " + reason)
	}
	// Package strings maps only letters whose other case is a single letter.
	switch change {
	case "L":
		r.change = func(s string) string { return cases.Lower(language.Und).String(s) }
	case "U":
		r.change = func(s string) string { return cases.Upper(language.Und).String(s) }
	}
	r.replacement, err = parseReplacement(replacement, alone)
	return r, err
}

// parseReplacement parses the replacement of a rule. $1 is a group, and a backslash makes the next character literal.
func parseReplacement(text string, pattern *regexp.Regexp) ([]replacementPart, error) {
	groups := pattern.NumSubexp()
	var parts []replacementPart
	for i := 0; i < len(text); i++ {
		switch {
		case text[i] == '\\':
			i++
			parts = append(parts, replacementPart{text: text[i:][:1]})
		case strings.HasPrefix(text[i:], "${"):
			name, _, closed := strings.Cut(text[i+2:], "}")
			if !closed || pattern.SubexpIndex(name) < 0 {
				return nil, errors.New("the replacement has a ${ without the name of a group of the pattern")
			}
			parts = append(parts, replacementPart{group: 1 + pattern.SubexpIndex(name)})
			i += len(name) + 2
		case text[i] == '$':
			digits := len(text[i+1:]) - len(strings.TrimLeft(text[i+1:], "0123456789"))
			group := 0
			// Digits count only while they name an existing group: $12 may be group 1 and a literal 2.
			for n := range digits {
				next := group*10 + int(text[i+1]-'0')
				if n > 0 && next > groups {
					break
				}
				group = next
				i++
			}
			if digits == 0 || group > groups {
				return nil, errors.New("the replacement has a $ without the number of a group of the pattern")
			}
			parts = append(parts, replacementPart{group: 1 + group})
		default:
			parts = append(parts, replacementPart{text: text[i : i+1]})
		}
	}
	return parts, nil
}

// principal maps the name of a certificate to that of a principal. ok is false if no rule matches.
func (rs rules) principal(name string) (principal string, ok bool) {
	for _, r := range rs {
		if r.whole == nil {
			return name, true
		}
		if r.ignoresCase && strings.ContainsAny(name, foldsToASCII) {
			break // Unlike Kafka: the name is refused, since it could pass for another one.
		}
		if !slices.ContainsFunc([]rune(name), breaksLine) && r.whole.MatchString(name) {
			return r.change(r.replace(name)), true
		}
	}
	return "", false
}

// breaksLine reports whether Java and Go disagree about what matches a character. Unlike Kafka: no pattern matches a
// name with one.
func breaksLine(r rune) bool { return unicode.IsControl(r) || unicode.In(r, unicode.Zl, unicode.Zp) }

// replace replaces all matches. Unlike Regexp.ReplaceAllString, but like Java, it also replaces an empty match directly
// after another: .* matches a name, and then its end.
func (r *rule) replace(name string) string {
	var out strings.Builder
	done := 0
	for at := 0; at <= len(name); {
		// The previous character is included, because it decides whether a word begins here.
		re, from := r.first, 0
		if at > 0 {
			_, size := utf8.DecodeLastRuneInString(name[:at])
			re, from = r.next, at-size
		}
		match := re.FindStringSubmatchIndex(name[from:])
		if match == nil {
			break
		}
		text := func(group int) string {
			if match[2*group] < 0 {
				return ""
			}
			return name[from+match[2*group] : from+match[2*group+1]]
		}
		out.WriteString(name[done : from+match[2]])
		for _, p := range r.replacement {
			out.WriteString(p.text)
			if p.group > 0 {
				out.WriteString(text(p.group))
			}
		}
		done = from + match[3]
		at = done
		if text(1) == "" {
			_, size := utf8.DecodeRuneInString(name[at:])
			at += max(1, size)
		}
	}
	return out.String() + name[done:]
}
