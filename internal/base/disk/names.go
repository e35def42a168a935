package disk

import "iter"

// Names yields the names in a directory of the operating system, in no order. Unlike FS.ReadDir, it reads only as far
// as the caller needs. It ends at an error too, so only ReadDir can show that a name is missing.
func Names(dir string) iter.Seq[string] {
	return func(yield func(string) bool) {
		file, err := openDir(dir)
		if err != nil {
			return
		}
		defer file.Close()
		for {
			names, err := file.Readdirnames(1)
			if err != nil || !yield(names[0]) {
				return
			}
		}
	}
}
