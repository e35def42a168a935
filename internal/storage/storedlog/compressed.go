package storedlog

import (
	"bufio"
	"bytes"

	"kstorage/checkpoint"
	"kstorage/internal/base/problem"
)

// compressions has the formats by their first bytes. No backup, segment or JSON document begins with any of them.
var compressions = map[string]struct{ format, decompressor string }{
	"\x1f\x8b":         {"gzip", "gzip -dc"},
	"\x28\xb5\x2f\xfd": {"zstd", "zstd -dc"},
	"\xfd7zXZ\x00":     {"xz", "xz -dc"},
	"BZh":              {"bzip2", "bzip2 -dc"},
	"\x04\x22\x4d\x18": {"lz4", "lz4 -dc"},
	"PK\x03\x04":       {"zip", "unzip -p"},
}

const (
	wantedBackup    = "the extracted backup"
	wantedDirectory = "the directory that has " + checkpoint.MetadataDir
)

// compressionOf returns nil unless a stream is compressed. It consumes nothing. wanted is what the caller can read of
// an extracted archive.
func compressionOf(in *bufio.Reader, wanted string) *InputError {
	const longestMagicBytes = 6
	first, _ := in.Peek(longestMagicBytes) // the caller's own read reports a failure
	for magic, c := range compressions {
		if bytes.HasPrefix(first, []byte(magic)) {
			return &InputError{
				Reason: "it is compressed with " + c.format,
				Fix: "if it is a tar archive, extract it into an empty directory, and pass " + wanted + "\n" +
					"otherwise decompress it with " + c.decompressor + ", and pass the output as a file or a pipe",
			}
		}
	}
	return nil
}

// RefuseCompressed returns a *problem.Problem if a stream is compressed. It consumes nothing.
func RefuseCompressed(in *bufio.Reader, name string) error {
	compressed := compressionOf(in, wantedDirectory)
	if compressed == nil {
		return nil
	}
	return &problem.Problem{What: "cannot read " + name + ": " + compressed.Reason, Fix: compressed.Fix}
}
