package issuer

import (
	"strings"
	"testing"
)

func TestReason(t *testing.T) {
	long := strings.Repeat("x", maxReasonLength-3)
	for text, want := range map[string]string{
		"Token jti claim is required":  "Token jti claim is required",
		" two\r\nlines \x1b[2J\u202e ": "two lines [2J",
		long + "yyyy":                  long + "yyy...",
		"pin is wrong":                 "",
		"not correct-h...":             "",
		"not geheim\tnis":              "",
		long + "correct-horse":         "",
	} {
		if got := Reason(text, "", "pin", "correct-horse-battery", "geheim\tnis"); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
