package issuer

import "strings"

const (
	maxReasonLength = 200
	// echoLength is how many consecutive characters of a secret count as an echo. A server may shorten what it repeats.
	echoLength = 8
)

// Reason returns the text that a server has sent with a refusal, short and in printable ASCII. It returns "" if the
// text repeats a part of a secret: masking only that part would show where it fits.
func Reason(text string, secrets ...string) string {
	printable := func(r rune) rune {
		if r < ' ' || r > '~' {
			return ' '
		}
		return r
	}
	text = strings.Join(strings.Fields(strings.Map(printable, text)), " ")
	shown := text
	if len(text) > maxReasonLength {
		shown = text[:maxReasonLength] + "..."
	}
	searched := text[:min(len(text), maxReasonLength+echoLength)]
	for _, secret := range secrets {
		secret = strings.Join(strings.Fields(strings.Map(printable, secret)), " ")
		if echoes(searched, secret) {
			return ""
		}
	}
	return shown
}

func echoes(text, secret string) bool {
	length := min(len(secret), echoLength)
	for i := 0; length > 0 && i+length <= len(text); i++ {
		if strings.Contains(secret, text[i:i+length]) {
			return true
		}
	}
	return false
}
