package security

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"kstorage/internal/disk"
	"kstorage/internal/problem"
	"kstorage/internal/textfile"
)

// systemProperties returns the -DNAME=VALUE of KAFKA_OPTS. Kafka's scripts split it at blanks, whatever the quotes.
func systemProperties(get Lookup) map[string]string {
	properties := map[string]string{}
	options, _, _ := get(KafkaOptsKey)
	for option := range strings.FieldsSeq(options) {
		if property, ok := strings.CutPrefix(option, "-D"); ok {
			name, value, _ := strings.Cut(property, "=")
			properties[name] = value
		}
	}
	return properties
}

// checkTLSProperties warns of the options in KAFKA_OPTS that can restrict Java's TLS, and have no effect here.
func checkTLSProperties(get Lookup, w *warnings) {
	for _, name := range slices.Sorted(maps.Keys(systemProperties(get))) {
		if name == "java.security.properties" || name == "com.sun.net.ssl.checkRevocation" ||
			strings.HasPrefix(name, "jdk.tls.") {
			w.add("-D"+name+" has no effect on kstorage, which may accept connections that Kafka refuses", KafkaOptsKey,
				"restrict TLS with ssl.enabled.protocols and ssl.cipher.suites; revocation of certificates is not checked")
		}
	}
}

const jaasProperty = "java.security.auth.login.config"

// readJAASFile returns the modules in the first of these sections that the JAAS file has. nil: there is no file.
func readJAASFile(get Lookup, sections ...string) (modules []loginModule, where string, err error) {
	properties := systemProperties(get)
	// A second = means that Java reads no other file.
	path := strings.TrimPrefix(strings.TrimPrefix(properties[jaasProperty], "="), "file:")
	if path == "" {
		return nil, "", nil
	}
	where = fmt.Sprintf("%s (-D%s in %s)", path, jaasProperty, KafkaOptsKey)
	fail := func(what, fix string) ([]loginModule, string, error) {
		return nil, where, &problem.Problem{What: what, Where: where, Fix: fix}
	}
	text, err := textfile.Read(path)
	if err != nil {
		return fail("cannot read the JAAS file: "+disk.Reason(err), "correct the path in "+KafkaOptsKey)
	}
	form := "write " + sections[len(sections)-1] + ` { MODULE required NAME="VALUE"; };`
	all, err := parseJAASFile(string(text))
	if err != nil {
		return fail("the JAAS file is not valid: "+err.Error(), form)
	}
	for _, name := range sections {
		if !expandProperties(all[name], properties) {
			return fail("the JAAS file has a ${NAME} without a value in "+name, "add -DNAME=VALUE to "+KafkaOptsKey)
		} else if len(all[name]) > 0 {
			return all[name], where, nil
		}
	}
	return fail("the JAAS file has no section "+strings.Join(sections, " or "), form)
}

// expandProperties replaces ${NAME} in the options, as Java does. It reports whether all of them have a value.
func expandProperties(modules []loginModule, properties map[string]string) bool {
	reference, complete := regexp.MustCompile(`\$\{[^{}]*\}`), true
	for _, m := range modules {
		for name, value := range m.Options {
			m.Options[name] = reference.ReplaceAllStringFunc(value, func(match string) string {
				text, ok := properties[match[2:len(match)-1]]
				complete = complete && ok
				return text
			})
		}
	}
	return complete
}

// parseJAASFile parses sections of the form NAME { MODULE... }; and returns them by name. No error contains a value.
func parseJAASFile(text string) (map[string][]loginModule, error) {
	sections := map[string][]loginModule{}
	for t := (jaasText{rest: text, braces: "{}"}); t.peek() != 0; {
		name, modules, err := t.section()
		if _, twice := sections[name]; twice && err == nil {
			err = errors.New("an earlier section has the same name")
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", 1+strings.Count(strings.TrimSuffix(text, t.rest), "\n"), err)
		}
		sections[name] = modules
	}
	return sections, nil
}

func (t *jaasText) section() (name string, modules []loginModule, err error) {
	if name, err = t.word(); err != nil || !t.skip('{') {
		return "", nil, errors.New("a section must begin with its name and {")
	}
	for t.peek() != '}' && t.peek() != 0 {
		m, err := t.module()
		if err != nil {
			return "", nil, err
		}
		modules = append(modules, m)
	}
	if !t.skip('}') || !t.skip(';') {
		return "", nil, errors.New("a section must end with };")
	}
	return name, modules, nil
}
