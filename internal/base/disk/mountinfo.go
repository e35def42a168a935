package disk

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Mount is a line of proc_pid_mountinfo(5).
type Mount struct {
	ID       string
	ParentID string
	Device   string
	Root     string // the directory of the device that appears at Point
	Point    string
	Kind     string
	Options  []string // of the file system
}

// ParseMountinfo returns the mounts in the text of /proc/self/mountinfo. It skips malformed lines, and its error names
// the first of them.
func ParseMountinfo(text string) (mounts []Mount, err error) {
	for line := range strings.Lines(text) {
		before, after, _ := strings.Cut(line, " - ")
		fields := strings.Fields(before)
		if len(fields) < 5 {
			err = cmp.Or(err, fmt.Errorf("/proc/self/mountinfo has the line %q", line))
			continue
		}
		kind, rest, _ := strings.Cut(strings.TrimSpace(after), " ")
		_, options, _ := strings.Cut(rest, " ")
		mounts = append(mounts, Mount{
			ID:       fields[0],
			ParentID: fields[1],
			Device:   fields[2],
			Root:     UnescapeMountField(fields[3]),
			Point:    UnescapeMountField(fields[4]),
			Kind:     kind,
			Options:  strings.Split(UnescapeMountField(options), ","),
		})
	}
	return mounts, err
}

var octalEscape = regexp.MustCompile(`\\[0-3][0-7][0-7]`)

// UnescapeMountField replaces the escapes by which mountinfo and fstab write blanks and backslashes, such as \040.
func UnescapeMountField(field string) string {
	return octalEscape.ReplaceAllStringFunc(field, func(escape string) string {
		code, _ := strconv.ParseUint(escape[1:], 8, 8) // the pattern has checked it
		return string([]byte{byte(code)})
	})
}
