package problem

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

func TestAll(t *testing.T) {
	a, b, c := errors.New("a"), &Problem{What: "b"}, fmt.Errorf("c: %w", errors.New("d"))
	for _, tt := range []struct {
		name string
		err  error
		want []error
	}{
		{"nil has none", nil, nil},
		{"one error", a, []error{a}},
		{"a wrapped error is not taken apart", c, []error{c}},
		{"joined at several depths", errors.Join(a, errors.Join(b, errors.Join(c)), a), []error{a, b, c, a}},
	} {
		if got := All(tt.err); !slices.Equal(got, tt.want) {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestExplain(t *testing.T) {
	got := Explain(errors.Join(errors.New("a"), errors.New("b")), func(err error) error {
		return &Problem{What: "cannot go on", Where: err.Error()}
	})
	if want := "cannot go on: a\ncannot go on: b"; got.Error() != want {
		t.Errorf("%q, want %q", got, want)
	}
	if Explain(nil, func(error) error { t.Error("nil is no error to explain"); return nil }) != nil {
		t.Error("nil became an error")
	}
}

func TestLineKeepsOnlyTheLineBreaksOfItsTexts(t *testing.T) {
	err := errors.Join(errors.New("a"), &Problem{What: "cannot read", Where: "two\nlines"})
	if got, want := Line(err), "a; cannot read: two\nlines"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestNamed(t *testing.T) {
	for want, ids := range map[string][]int32{"broker 5": {5}, "brokers 4,5,10": {4, 5, 10}} {
		if got := Named("broker", ids); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
