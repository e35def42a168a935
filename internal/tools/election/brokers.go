package election

import "slices"

// This file has operations on sets of broker ids. None changes its arguments.

func sorted(ids []int32) []int32 { return slices.Compact(slices.Sorted(slices.Values(ids))) }

func without(ids, others []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(others, id) })
}

func common(ids, others []int32) []int32 { return without(ids, without(ids, others)) }
