package storedlog

import (
	"archive/tar"
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kstorage/internal/kraft/record"
)

const (
	archivedProperties = "version=1\nnode.id=4\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\n"
	archivedSegment    = "__cluster_metadata-0/00000000000000000000.log"
)

type tarEntry struct {
	tar.Header
	content string
}

func fileEntry(name, content string) tarEntry {
	return tarEntry{tar.Header{Name: name, Size: int64(len(content))}, content}
}

func tarOf(t testing.TB, entries ...tarEntry) []byte {
	var stream bytes.Buffer
	out := tar.NewWriter(&stream)
	for _, e := range entries {
		if err := out.WriteHeader(&e.Header); err != nil {
			t.Fatal(err)
		}
		out.Write([]byte(e.content))
	}
	out.Close() // an entry may claim more than it has
	return stream.Bytes()
}

// oneRecord returns a segment that ends at offset 1.
func oneRecord(t testing.TB) string {
	value, err := (&record.FeatureLevel{Name: "metadata.version", FeatureLevel: 33}).AppendValue(nil)
	if err != nil {
		t.Fatal(err)
	}
	return string(record.AppendBatch(nil, record.BatchHeader{LeaderEpoch: 2}, record.Entry{Value: value}))
}

func TestArchives(t *testing.T) {
	directory := func(prefix string, more ...tarEntry) []byte {
		return tarOf(t, append(more,
			fileEntry(prefix+"meta.properties", archivedProperties), fileEntry(prefix+archivedSegment, oneRecord(t)))...)
	}
	var many []tarEntry
	for i := range MaxArchiveFiles {
		many = append(many, fileEntry(fmt.Sprint("__cluster_metadata-0/", i), ""))
	}
	const kept = "__cluster_metadata-0/before-recovery-1/00000000000000000000.log"
	for _, test := range []struct {
		name   string
		stream []byte
		want   string // in the error
	}{
		{"the two names", directory(""), ""},
		{"a whole directory", directory("./", fileEntry("./orders-0/00000000000000000000.log", "data")), ""},
		{"an absolute path", directory("/var/lib/kafka/"), ""},
		{"a path that leads outside", directory("../../"), ""},
		{"a hard link", tarOf(t, fileEntry("meta.properties", archivedProperties), fileEntry(kept, oneRecord(t)),
			tarEntry{Header: tar.Header{Name: archivedSegment, Typeflag: tar.TypeLink, Linkname: kept}}), ""},
		{"a symbolic link", tarOf(t,
			tarEntry{Header: tar.Header{Name: archivedSegment, Typeflag: tar.TypeSymlink, Linkname: "../other.log"}}),
			"is not a regular file"},
		{"two directories", directory("a/", fileEntry("b/meta.properties", "")), "more than one log directory"},
		{"no log", tarOf(t, fileEntry("meta.properties", archivedProperties)), "it has no files in __cluster_metadata-0"},
		{"too many files", directory("", many...), "more than 10000 files"},
		{"too many bytes", tarOf(t, tarEntry{Header: tar.Header{Name: archivedSegment, Size: MaxArchiveBytes + 1}}),
			"more than 16 GiB"},
		{"nothing", nil, "it is empty"},
		{"gzip", []byte{0x1f, 0x8b, 8}, "it is compressed"},
		{"text", bytes.Repeat([]byte("text"), 200), "invalid tar header"},
	} {
		root := t.TempDir()
		temp := filepath.Join(root, "a", "b")
		if err := os.MkdirAll(temp, 0o755); err != nil {
			t.Fatal(err)
		}
		c, err := SalvageArchive(bytes.NewReader(test.stream), "stdin", nil, filepath.Join(root, "missing"), temp)
		switch {
		case test.want != "":
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("%s: %v, want %q", test.name, err, test.want)
			}
		case err != nil:
			t.Errorf("%s: %v", test.name, err)
		case c.NodeID != 4 || c.Epoch != 2 || c.EndOffset != 1 || len(c.Problems) > 0:
			t.Errorf("%s: %+v", test.name, c)
		}
		for _, dir := range []string{temp, filepath.Dir(temp)} {
			if err := os.Remove(dir); err != nil {
				t.Errorf("%s: files are left: %v", test.name, err)
			}
		}
		if left, _ := os.ReadDir(root); len(left) > 0 {
			t.Errorf("%s: files are left: %v", test.name, left)
		}
	}
}

// A stream that breaks off between two files would pass for a copy without its newest segment.
func TestArchiveMustBeWhole(t *testing.T) {
	stream := tarOf(t, fileEntry("meta.properties", archivedProperties), fileEntry(archivedSegment, oneRecord(t)),
		fileEntry("orders-0/00000000000000000000.log", "data"))
	temp := t.TempDir()
	for size := 64; size < len(stream); size += 64 {
		_, err := SalvageArchive(bytes.NewReader(stream[:size]), "stdin", nil, temp)
		if err == nil || !strings.Contains(err.Error(), "it ends too early") {
			t.Errorf("%d of %d bytes: %v", size, len(stream), err)
		}
	}
}
