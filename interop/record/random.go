//go:build interop

package main

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rogpeppe/go-internal/txtar"

	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/testing/recorded"
	"kstorage/metaprops"
)

// Positions in the header of a batch.
const (
	batchLengthAt = 8
	batchLengthTo = 12
	batchCRCAt    = 17
	batchTimesAt  = 27
	batchHeader   = 61
)

// randomBytes describes the byte ranges of a new checkpoint that differ from run to run. Ids and salts that are in the
// command are not random.
func randomBytes(data []byte, command string) ([]string, error) {
	in, err := snapshot.NewReader(bytes.NewReader(data), "checkpoint")
	if err != nil {
		return nil, err
	}
	var ranges []string
	add := func(at, size int, what string) {
		ranges = append(ranges, fmt.Sprintf("%d-%d (%s)", at, at+size-1, what))
	}
	addValue := func(value []byte, what string) {
		add(batchHeader+bytes.Index(data[batchHeader:], value), len(value), what)
	}
	for at := 0; at+batchHeader <= len(data); at += batchLengthTo + int(binary.BigEndian.Uint32(data[at+batchLengthAt:])) {
		add(at+batchCRCAt, 4, "crc")
		add(at+batchTimesAt, 16, "baseTimestamp, maxTimestamp")
	}
	addValue(binary.BigEndian.AppendUint64(nil, uint64(in.Header.LastContainedLogTime)), "lastContainedLogTimestamp")
	for _, voter := range in.Header.Voters {
		id := voter.Key.DirectoryID[:]
		// The last character of an id has spare bits, so the command may have another one.
		if !strings.Contains(command, base64.URLEncoding.EncodeToString(id)[:21]) {
			addValue(id, "directory id of the voter")
		}
	}
	for r, err := range in.Records() {
		if err != nil {
			return nil, err
		}
		user, ok := r.Record.(*record.UserScramCredential)
		if ok && !strings.Contains(command, base64.RawStdEncoding.EncodeToString(user.Salt)) {
			addValue(user.Salt, "salt of "+user.Name)
			addValue(user.StoredKey, "storedKey of "+user.Name)
			addValue(user.ServerKey, "serverKey of "+user.Name)
		}
	}
	return ranges, nil
}

var (
	byteRange  = regexp.MustCompile(`(\d+)-(\d+) \(`)
	randomText = regexp.MustCompile(`(?m)^#\w{3} \w{3} .* UTC \d{4}$|^(directory\.id=)?[\w-]{22}$|-\d+\.checkpoint\.part`)
	// The order of these lines is that of a hash table of absolute paths.
	formattingLines = regexp.MustCompile(`(?m)(^Formatting .*\n)+`)
)

// withoutRandom returns a text that two runs of a case have in common, even on different releases of Java.
func withoutRandom(a *txtar.Archive) string {
	masked := txtar.Archive{Comment: a.Comment}
	var inputs string
	for _, f := range a.Files {
		if !outputSection.MatchString(f.Name) {
			inputs += string(f.Data)
		}
		if name, isBinary := strings.CutSuffix(f.Name, ".hex"); isBinary {
			f.Data = maskBytes(f.Data, strings.TrimPrefix(name, "post/"), string(a.Comment))
		}
		if strings.HasPrefix(f.Name, "post/") && path.Base(f.Name) == metaprops.FileName {
			f.Data = []byte(recorded.InOrderOfJava17(string(f.Data)))
		}
		masked.Files = append(masked.Files, f)
	}
	text := randomText.ReplaceAllStringFunc(string(txtar.Format(&masked)), func(value string) string {
		if strings.Contains(inputs, strings.TrimPrefix(value, "directory.id=")) {
			return value
		}
		return "random"
	})
	return formattingLines.ReplaceAllStringFunc(text, func(block string) string {
		return strings.Join(slices.Sorted(strings.Lines(block)), "")
	})
}

// maskBytes clears the digits of a file's bytes that the comment calls random.
func maskBytes(hexLines []byte, name, comment string) []byte {
	digits := bytes.ReplaceAll(hexLines, []byte("\n"), nil)
	_, rest, _ := strings.Cut(comment, "Random: in "+name+" bytes ")
	ranges, _, _ := strings.Cut(rest, "\n")
	for _, match := range byteRange.FindAllStringSubmatch(ranges, -1) {
		first, _ := strconv.Atoi(match[1])
		last, _ := strconv.Atoi(match[2])
		clear(digits[min(2*first, len(digits)):min(2*last+2, len(digits))])
	}
	return digits
}
