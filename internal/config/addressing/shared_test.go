package addressing

import (
	"slices"
	"testing"
)

func TestShared(t *testing.T) {
	for name, c := range map[string]struct {
		advertised map[int32]string
		address    string
		voters     []int32
	}{
		"no voter":              {},
		"a lone voter":          {advertised: map[int32]string{1: Shipped}},
		"other ports":           {advertised: map[int32]string{1: Shipped, 2: "localhost:9094"}},
		"one voter is left":     {advertised: map[int32]string{1: "kafka1:9093", 2: Shipped, 3: "kafka3:9093"}},
		"unknown addresses":     {advertised: map[int32]string{1: "kafka1:9093", 2: "", 3: ""}},
		"all voters are left":   {map[int32]string{3: Shipped, 1: Shipped, 2: Shipped}, Shipped, []int32{1, 2, 3}},
		"two voters are left":   {map[int32]string{1: "kafka1:9093", 2: Shipped, 3: Shipped}, Shipped, []int32{2, 3}},
		"only the case varies":  {map[int32]string{0: "kafka1:9093", 1: "Kafka1:9093"}, "kafka1:9093", []int32{0, 1}},
		"localhost spelled out": {map[int32]string{1: "127.0.0.1:9093", 2: Shipped}, "127.0.0.1:9093", []int32{1, 2}},
		"loopback addresses":    {advertised: map[int32]string{1: "127.0.0.1:1", 2: "127.0.1.1:1", 3: "[::1]:1"}},
		"wildcards":             {advertised: map[int32]string{1: "0.0.0.0:9093", 2: "0.0.0.0:9093"}},
		"two pairs":             {map[int32]string{1: "b:1", 2: "a:1", 3: "a:1", 4: "b:1"}, "b:1", []int32{1, 4}},
	} {
		if address, voters := Shared(c.advertised); address != c.address || !slices.Equal(voters, c.voters) {
			t.Errorf("%s: got %q and %v, want %q and %v", name, address, voters, c.address, c.voters)
		}
	}
}
