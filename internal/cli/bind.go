package cli

import (
	"strings"

	urfave "github.com/urfave/cli/v2"
)

// A command keeps its options in one struct, whose fields are of the types Text, Switch and List. The methods of
// Session with the same names bind a field to its option. The fields have their values when the command's action runs.

// Option is what all kinds of options have. The zero value is an option that is not set.
type Option struct {
	Name string // the long name, without dashes
	From string // what has set the option: --config or KSTORAGE_CONFIG; "" if it is not set
}

// IsSet reports whether an argument or a variable has set the option, even to an empty value.
func (o Option) IsSet() bool { return o.From != "" }

// Typed reports whether an argument has set the option, not a variable.
func (o Option) Typed() bool { return strings.HasPrefix(o.From, "--") }

// Text is an option with one value.
type Text struct {
	Option
	Value string
}

// IfSet returns the value, or nil if the option is not set.
func (t Text) IfSet() *string {
	if !t.IsSet() {
		return nil
	}
	return &t.Value
}

// Switch is an option without a value.
type Switch struct {
	Option
	On bool
}

// List is an option that can be repeated.
type List struct {
	Option
	Values []string
}

// Text returns the flag, bound to a field.
func (s *Session) Text(field *Text, flag urfave.StringFlag) *urfave.StringFlag {
	flag.Action = bind(s, flag.Name, &field.Option, &field.Value)
	return &flag
}

// Switch returns the flag, bound to a field.
func (s *Session) Switch(field *Switch, flag urfave.BoolFlag) *urfave.BoolFlag {
	flag.Action = bind(s, flag.Name, &field.Option, &field.On)
	return &flag
}

// List returns the flag, bound to a field.
func (s *Session) List(field *List, flag urfave.StringSliceFlag) *urfave.StringSliceFlag {
	flag.Action = bind(s, flag.Name, &field.Option, &field.Values)
	return &flag
}

// bind names an option, and returns the action that urfave/cli calls if the option is set.
func bind[T any](s *Session, name string, option *Option, value *T) func(*urfave.Context, T) error {
	option.Name = name
	return func(_ *urfave.Context, given T) error {
		option.From = s.From[name]
		*value = given
		return nil
	}
}
