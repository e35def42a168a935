package metadata

import "iter"

// ConfigResources returns the kind and name of each resource that has dynamic configurations, sorted by both.
//
//go:noinline
func (i *Image) ConfigResources() iter.Seq2[int8, string] {
	return func(yield func(int8, string) bool) {
		for _, key := range tablesOf(i).configs.Keys() {
			if !yield(int8(key[0]), key[1:]) {
				return
			}
		}
	}
}
