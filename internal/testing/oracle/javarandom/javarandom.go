// Package javarandom is the random number generator of Java, java.util.Random. Tests use it to get the same placements
// as Apache Kafka.
package javarandom

// New returns a function with the sequence of "new Random(seed)": each call is nextInt(n).
func New(seed int64) func(n int) int {
	const factor, mask = 0x5DEECE66D, 1<<48 - 1
	state := (uint64(seed) ^ factor) & mask
	next := func() int32 {
		state = (state*factor + 0xB) & mask
		return int32(state >> 17)
	}
	return func(n int) int {
		bound, r := int32(n), next()
		if bound&(bound-1) == 0 {
			return int(int64(bound) * int64(r) >> 31)
		}
		for r-r%bound+(bound-1) < 0 { // it overflows: the last numbers would be more likely than the others
			r = next()
		}
		return int(r % bound)
	}
}
