// Package evidence has the types in which a command passes what it has seen to a guard.
//
// A file may be unreadable, and a node may not respond. The code that looks must not turn that into false, 0 or an
// empty list, because a guard would take it for a finding. So evidence is known, or unknown with a reason, and unknown
// is the zero value: a field that was never set cannot make a guard pass. Only the guard says what an unknown means.
package evidence

import (
	"cmp"
	"fmt"
)

// notChecked is the reason of a zero value.
const notChecked = "it was not checked"

// Fact is yes, no or unknown. A guard asks IsYes or IsNo, whichever lets it pass, and never negates the other one.
type Fact struct{ value Value[bool] }

// Yes returns the fact that something holds.
func Yes() Fact { return Is(true) }

// No returns the fact that something does not hold.
func No() Fact { return Is(false) }

// Is returns Yes or No.
func Is(holds bool) Fact { return Fact{Of(holds)} }

// Unknown returns a fact that could not be seen. The reason is a sentence without a full stop.
func Unknown(format string, args ...any) Fact { return Fact{Missing[bool](format, args...)} }

// IsYes reports whether the fact is known to hold.
func (f Fact) IsYes() bool { return f.value.known && f.value.value }

// IsNo reports whether the fact is known not to hold.
func (f Fact) IsNo() bool { return f.value.known && !f.value.value }

// IsUnknown reports whether the fact could not be seen.
func (f Fact) IsUnknown() bool { return !f.value.known }

// Reason returns why the fact is unknown, or "" if it is known.
func (f Fact) Reason() string { return f.value.Reason() }

// Value is a known value, or unknown.
type Value[T any] struct {
	value  T
	known  bool
	reason string
}

// Of returns a known value.
func Of[T any](value T) Value[T] { return Value[T]{value: value, known: true} }

// Missing returns a value that could not be seen. The reason is a sentence without a full stop.
func Missing[T any](format string, args ...any) Value[T] {
	return Value[T]{reason: fmt.Sprintf(format, args...)}
}

// Get returns the value, and whether it is known.
func (v Value[T]) Get() (value T, known bool) { return v.value, v.known }

// IsUnknown reports whether the value could not be seen.
func (v Value[T]) IsUnknown() bool { return !v.known }

// Reason returns why the value is unknown, or "" if it is known.
func (v Value[T]) Reason() string {
	if v.known {
		return ""
	}
	return cmp.Or(v.reason, notChecked)
}
