package cli

import "time"

// Duration reads the option as a positive duration. It returns 0 if the option is empty.
func (t Text) Duration() (time.Duration, error) {
	if t.Value == "" {
		return 0, nil
	}
	duration, err := time.ParseDuration(t.Value)
	if err != nil || duration <= 0 {
		return 0, Usage("the value of %s is not a duration such as 30s or 1m30s: %q", t.From, t.Value)
	}
	return duration, nil
}
