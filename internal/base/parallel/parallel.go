// Package parallel does the same work for several nodes or disks at the same time.
package parallel

import "sync"

// Map calls do for all items at the same time, so that one that hangs does not use up the time of the others. It
// returns the results in the order of the items.
func Map[T, R any](items []T, do func(T) R) []R {
	results := make([]R, len(items))
	var calls sync.WaitGroup
	for i, item := range items {
		calls.Go(func() { results[i] = do(item) })
	}
	calls.Wait()
	return results
}
