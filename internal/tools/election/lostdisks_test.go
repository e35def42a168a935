package election

import "testing"

func TestParseLost(t *testing.T) {
	for list, want := range map[string]string{
		"":                              "",
		"2:orders:0,3:orders:1":         "2:orders:0,3:orders:1",
		"3, 2,3,":                       "2,3",
		"0:a.b-c:1:0,7,0:a.b-c:2,0:x:0": "7,0:a.b-c:0:1:2,0:x:0",
	} {
		if got := mustParse(t, list).String(); got != want {
			t.Errorf("%q: got %q, want %q", list, got, want)
		}
	}
	for _, list := range []string{"two", "-1", "2 3", "2:orders", "2::0", "2:orders:", "2:orders:-1", "2147483648"} {
		if lost, err := ParseLost(list); err == nil {
			t.Errorf("%q gives %q", list, lost)
		}
	}
}

func FuzzParseLost(f *testing.F) {
	f.Add("2,3:orders:0:4")
	f.Add(Lost{readings: readings{{broker: 3}: {endOffset: 80}}}.String())
	f.Fuzz(func(t *testing.T, list string) {
		lost, err := ParseLost(list)
		if err != nil {
			return
		}
		if again := mustParse(t, lost.String()); again.String() != lost.String() {
			t.Errorf("%q becomes %q", lost, again)
		}
	})
}
