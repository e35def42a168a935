package security

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/textfile"
)

const javaToolOptions = "JAVA_TOOL_OPTIONS"

// systemProperty is the value of a -DNAME=VALUE, and the variable that has it.
type systemProperty struct{ value, variable string }

// systemProperties returns the system properties from which kstorage takes settings.
func systemProperties(get Lookup) map[string]systemProperty {
	return propertiesOf(get, javaToolOptions, KafkaOptsKey)
}

// propertiesOf returns the system properties in variables. A later variable takes precedence. Kafka's scripts split
// theirs at blanks, whatever the quotes.
func propertiesOf(get Lookup, variables ...string) map[string]systemProperty {
	properties := map[string]systemProperty{}
	for _, variable := range variables {
		split := quotedFields
		if strings.HasPrefix(variable, "KAFKA_") {
			split = strings.Fields
		}
		options, _, _ := get(variable)
		for _, option := range split(options) {
			if property, ok := strings.CutPrefix(option, "-D"); ok {
				name, value, _ := strings.Cut(property, "=")
				properties[name] = systemProperty{value, variable}
			}
		}
	}
	return properties
}

// quotedFields splits at blanks outside of quotes, and removes the quotes, as the JVM does.
func quotedFields(text string) (fields []string) {
	var field []rune
	var quote rune
	for _, r := range text {
		switch {
		case quote != 0 && r == quote:
			quote = 0
		case quote == 0 && (r == '"' || r == '\''):
			quote = r
		case quote == 0 && isBlank(r):
			fields = append(fields, string(field))
			field = nil
		default:
			field = append(field, r)
		}
	}
	return append(fields, string(field))
}

const jaasProperty = "java.security.auth.login.config"

// readJAASFile returns the modules in the first of these sections that the JAAS file has. nil: there is no file.
func readJAASFile(get Lookup, sections ...string) (modules []loginModule, where string, err error) {
	properties := systemProperties(get)
	file := properties[jaasProperty]
	// A second = means that Java reads no other file.
	path := strings.TrimPrefix(strings.TrimPrefix(file.value, "="), "file:")
	if path == "" {
		return nil, "", nil
	}
	where = fmt.Sprintf("%s (-D%s in %s)", path, jaasProperty, file.variable)
	fail := func(what, fix string) ([]loginModule, string, error) {
		return nil, where, &problem.Problem{What: what, Where: where, Fix: fix}
	}
	text, err := textfile.Read(path)
	if err != nil {
		fix := disk.FixRead(err, "correct the path in "+file.variable)
		return fail("cannot read the JAAS file: "+disk.Reason(err), textfile.Fix(err, fix))
	}
	form := "write " + sections[len(sections)-1] + ` { MODULE required NAME="VALUE"; };`
	all, err := parseJAASFile(string(text))
	if err != nil {
		return fail("the JAAS file is not valid: "+err.Error(), form)
	}
	for _, name := range sections {
		if !expandProperties(all[name], properties) {
			return fail("the JAAS file has a ${NAME} without a value in "+name, "add -DNAME=VALUE to "+KafkaOptsKey)
		}
		if len(all[name]) > 0 {
			return all[name], where, nil
		}
	}
	return fail("the JAAS file has no section "+strings.Join(sections, " or "), form)
}

// propertyReference matches a ${NAME} that Java replaces with a system property.
var propertyReference = regexp.MustCompile(`\$\{[^{}]*\}`)

// expandProperties replaces ${NAME} in the options, as Java does. It reports whether all of them have a value.
func expandProperties(modules []loginModule, properties map[string]systemProperty) bool {
	complete := true
	for _, m := range modules {
		for name, value := range m.Options {
			m.Options[name] = propertyReference.ReplaceAllStringFunc(value, func(match string) string {
				property, ok := properties[match[2:len(match)-1]]
				complete = complete && ok
				return property.value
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
	name, err = t.word()
	if err != nil || !t.skip('{') {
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
