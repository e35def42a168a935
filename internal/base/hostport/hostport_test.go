package hostport

import "testing"

func TestJoin(t *testing.T) {
	for host, want := range map[string]string{
		"kafka-1":  "kafka-1:9093",
		"10.0.0.1": "10.0.0.1:9093",
		"::1":      "[::1]:9093",
		"":         ":9093",
	} {
		if got := Join(host, uint16(9093)); got != want {
			t.Errorf("%q: %q, want %q", host, got, want)
		}
	}
}
