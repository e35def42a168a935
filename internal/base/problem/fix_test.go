package problem

import "testing"

func TestAddFix(t *testing.T) {
	p := &Problem{}
	for _, line := range []string{"", "start it", "", "or remove it"} {
		p.AddFix(line)
	}
	if want := "start it\nor remove it"; p.Fix != want {
		t.Errorf("got %q, want %q", p.Fix, want)
	}
}

func TestFormsOfAFix(t *testing.T) {
	p := &Problem{What: "it is down", Where: "node 1", Fix: "run:\nkstorage start\nor remove it"}
	for got, want := range map[string]string{
		p.Warning():                              "it is down; run: kstorage start; or remove it",
		p.FixIndented(2):                         "run:\n  kstorage start\n  or remove it",
		(&Problem{What: "it is down"}).Warning(): "it is down",
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
