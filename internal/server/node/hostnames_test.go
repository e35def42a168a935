package node

import "testing"

func TestShowPortUser(t *testing.T) {
	for system, want := range map[string]string{"linux": "ss -ltnp", "darwin": "lsof -i :9093"} {
		if got := showPortUser(system, "[::1]:9093").String(); got != want {
			t.Errorf("the command for %s is %q, want %q", system, got, want)
		}
	}
}
