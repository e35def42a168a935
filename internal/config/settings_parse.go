package config

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"kstorage/internal/base/javatext"
	"kstorage/internal/base/problem"
)

// setting is a row of the table in settings.go.
type setting struct {
	name     string
	kind     kind
	fallback string // the default as it would be written in a file, or null or required
	valid    string // allowed values, see check; "" for all of the kind
	use      use
}

const (
	null     = "\x00null"     // the default is no value
	required = "\x00required" // there is no default: the file must set the key
)

// kind is the type of a setting's value, with the number that it has in DescribeConfigs.
type kind int8

const (
	booleanKind kind = iota + 1
	stringKind
	intKind
	shortKind
	longKind
	doubleKind
	listKind
	classKind
	passwordKind
)

// value is the value of a setting. Its kind says which field has it.
type value struct {
	null       bool
	text       string   // string and class; a password is not kept
	number     int64    // int, long, short, and boolean (0 or 1)
	double     float64  // double
	list       []string // list, without duplicates
	duplicates []string // the entries of a list that had duplicates
}

// findSetting returns the setting with this name.
func findSetting(name string) (*setting, bool) {
	i, ok := slices.BinarySearchFunc(settings[:], name, func(s setting, name string) int {
		return strings.Compare(s.name, name)
	})
	if !ok {
		return nil, false
	}
	return &settings[i], true
}

// findWithMechanism is findSetting for the settings of a single listener, whose names may begin with a SASL mechanism:
// the rest of listener.name.internal.plain.sasl.jaas.config is sasl.jaas.config.
func findWithMechanism(name string) (*setting, bool) {
	s, ok := findSetting(name)
	if !ok {
		_, name, _ = strings.Cut(name, ".")
		s, ok = findSetting(name)
	}
	return s, ok
}

// defaultValue returns the value of a setting that the file does not set.
func (s *setting) defaultValue() value {
	if s.fallback == null || s.fallback == required {
		return value{null: true}
	}
	v, bad := s.parse(s.fallback)
	if bad != nil {
		panic(fmt.Sprintf("config: default of %s: %s", s.name, bad.What))
	}
	return v
}

// refusal is why a value is not accepted. Problem is for the author of a server.properties.
type refusal struct {
	problem.Problem
	kafka string // Kafka's message, for a client that alters the configuration of a running cluster
}

// refuse returns a refusal of given, which is a value or an entry of a list. reason is Kafka's.
func (s *setting) refuse(given, reason, what, fix string) *refusal {
	return &refusal{problem.Problem{What: what, Fix: fix},
		fmt.Sprintf("Invalid value %s for configuration %s: %s", given, s.name, reason)}
}

// parse parses text as Kafka does, without blanks and control characters at its ends. A refusal does not yet name the
// place in a file, see loader.report.
func (s *setting) parse(text string) (value, *refusal) {
	v, r := s.convert(text, javatext.Trim(text))
	if r == nil {
		r = s.check(&v)
	}
	return v, r
}

// convert gives text its type. given is text with all its blanks.
func (s *setting) convert(given, text string) (value, *refusal) {
	switch s.kind {
	case intKind, longKind, shortKind:
		bits, name := 32, "INT"
		switch s.kind {
		case longKind:
			bits, name = 64, "LONG"
		case shortKind:
			bits, name = 16, "SHORT"
		}
		n, err := javatext.ParseInt(text, bits)
		if err != nil {
			what, fix := s.explainInteger(text, bits, n)
			return value{}, s.refuse(given, "Not a number of type "+name, what, fix)
		}
		return value{number: n}, nil
	case doubleKind:
		f, ok := parseDouble(text)
		if !ok {
			return value{}, s.refuse(given, "Not a number of type DOUBLE",
				fmt.Sprintf("%q is not a number", text), "write a number such as 0.5")
		}
		return value{double: f}, nil
	case booleanKind:
		switch {
		case strings.EqualFold(text, "true"):
			return value{number: 1}, nil
		case strings.EqualFold(text, "false"):
			return value{}, nil
		}
		return value{}, s.refuse(given, "Expected value to be either true or false",
			fmt.Sprintf("%q is neither true nor false", text), "write true or false")
	case listKind:
		return value{list: splitList(text)}, nil
	case classKind:
		if !isClassName(text) {
			return value{}, s.refuse(given, fmt.Sprintf("Class %s could not be found.", given),
				fmt.Sprintf("%q is not the name of a Java class", text), "write the full name of the class, or remove the line")
		}
	case passwordKind:
		return value{}, nil
	}
	return value{text: text}, nil
}

// explainInteger says why text is no integer of that many bits. limit is what ParseInt returns for it: the end of the
// type's range that a number exceeds.
func (s *setting) explainInteger(text string, bits int, limit int64) (what, fix string) {
	// ParseInt stops at an overflow, so its error does not show whether a unit follows.
	if limit == 0 || strings.TrimFunc(strings.TrimLeft(text, "+-"), unicode.IsDigit) != "" {
		return fmt.Sprintf("%q is not a %d-bit integer", text, bits), "write only digits, without a unit or a comment"
	}
	if r := s.checkRange(s.valid, text, float64(limit)); r != nil { // the setting would refuse the type's limit too
		return r.What, r.Fix
	}
	if limit < 0 {
		return fmt.Sprintf("%s is less than %d, the minimum of a %d-bit integer", text, limit, bits),
			fmt.Sprintf("write at least %d", limit)
	}
	return fmt.Sprintf("%s is more than %d, the maximum of a %d-bit integer", text, limit, bits),
		fmt.Sprintf("write at most %d", limit)
}

// text returns the value as Kafka writes it, "" for a password.
func (s *setting) text(v value) string {
	switch s.kind {
	case intKind, longKind, shortKind:
		return strconv.FormatInt(v.number, 10)
	case doubleKind:
		return javatext.Double(v.double)
	case booleanKind:
		return strconv.FormatBool(v.number == 1)
	case listKind:
		return strings.Join(v.list, ",")
	}
	return v.text
}

// canonical returns text as Kafka writes the value that it stands for.
func (s *setting) canonical(text string) string {
	v, bad := s.parse(text)
	if bad != nil {
		return text
	}
	return s.text(v)
}

// check applies s.valid, which has the forms of Kafka's documentation:
//
//	[1,...]  [1,...,9]  [1,...,9] or -1   a number in a range
//	[a, b]  (any case) [A, B]             a string, or each entry of a list, is one of these
//	non-empty                             a string or a list is not empty
//	addresses  voters                     each entry of a list is HOST:PORT or ID@HOST:PORT
//	replicas                              each entry of a list is PARTITION:BROKER, or the only one is *
//	offset                                a string is earliest, latest, or by_duration: and a duration such as PT1H
//
// Entries of a list must not be empty, and duplicates are dropped, except for addresses, voters and replicas.
func (s *setting) check(v *value) *refusal {
	rule, nonEmpty := strings.CutPrefix(s.valid, "non-empty")
	rule = strings.TrimPrefix(rule, " ")
	switch s.kind {
	case intKind, longKind, shortKind:
		return s.checkRange(rule, s.text(*v), float64(v.number))
	case doubleKind:
		return s.checkRange(rule, s.text(*v), v.double)
	case stringKind:
		if nonEmpty && v.text == "" {
			return s.refuse("", "String must be non-empty", "the value is empty", "write a value, or remove the line")
		}
		if rule == "offset" {
			return s.checkOffset(v.text)
		}
		return s.checkChoice(rule, v.text)
	case listKind:
		return s.checkList(rule, nonEmpty, v)
	}
	return nil
}

func (s *setting) checkList(rule string, nonEmpty bool, v *value) *refusal {
	switch s.valid {
	case "voters":
		if _, p := parseVoters(v.list); p != nil {
			return &refusal{Problem: *p}
		}
		return nil
	case "addresses":
		if _, p := parseAddresses(v.list); p != nil {
			return &refusal{Problem: *p}
		}
		return nil
	case "replicas":
		return s.checkReplicas(v.list)
	}
	entries := v.list
	if nonEmpty && len(entries) == 0 {
		return &refusal{problem.Problem{What: "the list is empty", Fix: "write at least one value"},
			fmt.Sprintf("Configuration '%s' must not be empty. Valid values include: %s", s.name,
				cmp.Or(rule, "any non-empty value"))}
	}
	v.list = nil
	occurrences := map[string]int{}
	for _, entry := range entries {
		if entry == "" {
			sentence := fmt.Sprintf("Configuration '%s' values must not be empty.", s.name)
			return &refusal{problem.Problem{What: sentence, Verbatim: true,
				Fix: "remove the comma at the start or the end, or the one that follows another"}, sentence}
		}
		if r := s.checkChoice(rule, entry); r != nil {
			return r
		}
		occurrences[entry]++
		switch occurrences[entry] {
		case 1:
			v.list = append(v.list, entry)
		case 2:
			v.duplicates = append(v.duplicates, entry)
		}
	}
	return nil
}

// checkRange compares floating-point numbers, as Kafka does, so NaN passes.
func (s *setting) checkRange(rule, text string, n float64) *refusal {
	if rule == "" {
		return nil
	}
	span, exception, _ := strings.Cut(rule, " or ")
	if exception != "" && text == exception {
		return nil
	}
	minimum, maximum, _ := strings.Cut(strings.Trim(span, "[]"), ",...")
	maximum = strings.TrimPrefix(maximum, ",")
	low, _ := strconv.ParseFloat(minimum, 64)
	high, err := strconv.ParseFloat(maximum, 64)
	var reason, wrong string
	switch {
	case n < low:
		reason, wrong = "Value must be at least "+minimum, "less than the minimum of "+minimum
	case n > high && err == nil: // without a maximum there is an error
		reason, wrong = "Value must be no more than "+maximum, "more than the maximum of "+maximum
	default:
		return nil
	}
	if exception != "" {
		reason = fmt.Sprintf("Value must be between %s and %s or equal to %s", minimum, maximum, exception)
	}
	return s.refuse(text, reason, text+" is "+wrong, "the range is "+rule)
}

func (s *setting) checkChoice(rule, text string) *refusal {
	if rule == "" {
		return nil
	}
	choices, anyCase := strings.CutPrefix(rule, "(any case) ")
	for choice := range strings.SplitSeq(strings.Trim(choices, "[]"), ", ") {
		if text == choice || (anyCase && strings.EqualFold(text, choice)) {
			return nil
		}
	}
	reason := "String must be one of: "
	if anyCase {
		reason = "String must be one of (case insensitive): "
	}
	return s.refuse(text, reason+strings.Trim(choices, "[]"),
		fmt.Sprintf("%q is not one of the allowed values", text), "write one of "+choices)
}

// splitList cuts a list at its commas and removes white space around them.
func splitList(text string) []string {
	if text == "" {
		return nil
	}
	entries := strings.Split(text, ",")
	for i, entry := range entries {
		entries[i] = strings.Trim(entry, " \t\n\v\f\r")
	}
	return entries
}

// parseDouble accepts what Java's Double.parseDouble accepts: NaN and Infinity in exactly this spelling, and decimal
// and hexadecimal numbers without underscores, which may end in the f or d of a Java literal.
func parseDouble(text string) (float64, bool) {
	digits := strings.TrimLeft(text, "+-")
	switch {
	case digits == "NaN":
		return math.NaN(), len(text)-len(digits) <= 1
	case digits != "Infinity":
		beginsAsNumber := strings.IndexAny(digits, ".0123456789") == 0
		if !beginsAsNumber || strings.Contains(text, "_") {
			return 0, false
		}
		isHex := strings.HasPrefix(digits, "0x") || strings.HasPrefix(digits, "0X")
		suffixed := strings.ContainsAny(text[len(text)-1:], "fFdD")
		if suffixed && (!isHex || strings.ContainsAny(digits, "pP")) {
			text = text[:len(text)-1]
		}
	}
	f, err := strconv.ParseFloat(text, 64)
	// Numbers out of range become infinite or zero.
	return f, err == nil || (f != 0 && math.IsInf(f, 0))
}

// isClassName reports whether text is a well-formed name of a Java class. Only a JVM can check that it exists.
func isClassName(text string) bool {
	for part := range strings.SplitSeq(text, ".") {
		if part == "" {
			return false
		}
		for i, r := range part {
			isLaterDigit := i > 0 && unicode.IsDigit(r)
			if !(unicode.IsLetter(r) || r == '_' || r == '$' || isLaterDigit) {
				return false
			}
		}
	}
	return true
}
