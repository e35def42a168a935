// Package dump prints the binary and state files of a node: snapshots (including the zero checkpoint, and the
// bootstrap.checkpoint of older releases), segments of the metadata log, quorum-state and meta.properties.
//
// The name of a file determines its kind. If the name is unknown, as for a copy, the first bytes do. Files of batches
// are streamed, with one batch in memory. Everything intact is printed; then the error names the file, the byte and the
// reason. Unlike Kafka's dump tool, it hides secrets unless Options.ShowSecrets is set.
//
// The text form has a line for the file, for each batch, for each record, and for the end. The data of a record is
// JSON, as Kafka's dump tool prints it. Explanations follow it after a #:
//
//	d1/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint: zero checkpoint
//	batch at byte 166: offsets 3 to 8, 6 records, epoch 0, 2026-11-30T05:36:50.964Z, 253 bytes, checksum bf0ba9a3
//	  3 FEATURE_LEVEL_RECORD v0 {"name":"metadata.version","featureLevel":33}  # 4.4-IV2
//	end: 3 batches, 10 records, 494 bytes
//
// In the JSON form each line is a document. Its first key gives its type. New keys may be added:
//
//	{"version":1,"file":"…","kind":"checkpoint","endOffset":0,"epoch":0}         version 1 of this form
//	{"batch":{"baseOffset":3,"lastOffset":8,"count":6,"partitionLeaderEpoch":0,"isControl":false,"position":166,
//	          "timestamp":1796017010964,"size":253,"compression":"none","crc":3205212579}}
//	{"offset":3,"timestamp":1796017010964,"type":"FEATURE_LEVEL_RECORD","version":0,
//	          "data":{"name":"metadata.version","featureLevel":33}}
//	{"end":{"batches":3,"records":10,"bytes":494,"zeroBytes":0,"error":null}}    error: {"offset":…,"reason":"…"}
//
// A control record has "control":true before its type. A record that cannot be decoded has "error" and "value" (base64)
// instead of type, version and data. The content of quorum-state is {"quorumState":{…}} and that of meta.properties is
// {"metaProperties":{…}}, each between the first and the last line.
//
// State prints what the records add up to, without secrets. docs/inspect.md has its two forms.
//
// Segments of other topics, indexes and producer snapshots are not supported.
package dump

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/storedlog"
	"kstorage/metaprops"
)

// Options selects the form and the content of the output.
type Options struct {
	JSON        bool   // one JSON document on each line, instead of text
	Topic       *Topic // nil selects everything
	ShowSecrets bool   // only for File

	Warn func(text string) // if set, it gets what the output may lack
}

// File prints the file at path to w. Errors: *snapshot.CorruptError for a corrupt file, after everything intact was
// printed; *problem.Problem; those of the file and of w.
func File(w io.Writer, path string, o Options) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return stream(w, f, path, o)
}

// invalidFile reports that a file is of an unsupported kind, or that its content is invalid.
func invalidFile(path, reason string) error { return &problem.Problem{What: reason, Where: path} }

type kind string

const (
	kindCheckpoint     kind = "checkpoint"
	kindBootstrap      kind = "bootstrap-checkpoint"
	kindSegment        kind = "segment"
	kindQuorumState    kind = "quorum-state"
	kindMetaProperties kind = "meta.properties"
)

var segmentName = regexp.MustCompile(`^(\d{20})\.log$`)

// head has the content of the first line about a file.
type head struct {
	kind       kind
	id         *snapshot.ID // of a checkpoint, if the file name has it
	baseOffset *int64       // of a segment, if the file name has it
}

// identify determines the kind of a file from its name, or else from its first bytes.
func identify(path string, first []byte) (head, error) {
	name := filepath.Base(path)
	if id, ok := snapshot.ParseName(name); ok {
		return head{kind: kindCheckpoint, id: &id}, nil
	}
	if m := segmentName.FindStringSubmatch(name); m != nil {
		if n, err := strconv.ParseInt(m[1], 10, 64); err == nil {
			return head{kind: kindSegment, baseOffset: &n}, nil
		}
	}
	switch name {
	case checkpoint.BootstrapName:
		return head{kind: kindBootstrap}, nil
	case string(kindQuorumState):
		return head{kind: kindQuorumState}, nil
	case metaprops.FileName:
		return head{kind: kindMetaProperties}, nil
	}
	h, err := identifyContent(path, first)
	if h.kind == kindCheckpoint { // a backup may have any extension
		return h, nil
	}
	switch filepath.Ext(name) {
	case ".index", ".timeindex", ".txnindex":
		return head{}, invalidFile(path, "this is an index; everything in it is also in the .log file of the same name")
	case ".snapshot":
		return head{}, invalidFile(path,
			"this is a producer snapshot; the names of metadata snapshots end in .checkpoint")
	}
	return h, err
}

// versionLine matches every meta.properties, but no configuration of a node.
var versionLine = regexp.MustCompile(`(?m)^version\s*[=:]`)

func identifyContent(path string, first []byte) (head, error) {
	const magicAt = 16
	switch {
	case len(first) > record.HeaderBytes && first[magicAt] == 2:
		if beginsWithHeader(first[record.HeaderBytes:]) {
			return head{kind: kindCheckpoint}, nil
		}
		return head{kind: kindSegment}, nil
	case bytes.HasPrefix(bytes.TrimSpace(first), []byte("{")) && bytes.Contains(first, []byte(`"leaderEpoch"`)):
		return head{kind: kindQuorumState}, nil
	case versionLine.Match(first):
		return head{kind: kindMetaProperties}, nil
	}
	return head{}, invalidFile(path, "unknown kind of file; expected a snapshot (.checkpoint), "+
		"a segment of the metadata log (.log), quorum-state or meta.properties")
}

// beginsWithHeader reports whether the first record of a batch has the key of a SnapshotHeader.
func beginsWithHeader(records []byte) bool {
	_, n := binary.Varint(records) // length of the record
	// The header record has 0 as its attributes and deltas, and a key of 4 bytes (8 as a zigzag varint).
	key := record.SnapshotHeaderMessage.AppendKey([]byte{0, 0, 0, 8})
	return n > 0 && bytes.HasPrefix(records[n:], key)
}

// stream prints the content of in. path is its file name.
func stream(w io.Writer, in io.Reader, path string, o Options) error {
	buffered := bufio.NewReaderSize(in, 64<<10)
	first, err := buffered.Peek(4 << 10)
	if err != nil && err != io.EOF {
		return err
	}
	if err := storedlog.RefuseCompressed(buffered, path); err != nil {
		return err
	}
	h, err := identify(path, first)
	if err != nil {
		return err
	}
	if o.Topic != nil && (h.kind == kindQuorumState || h.kind == kindMetaProperties) {
		return nil
	}
	if o.Topic != nil && h.kind == kindSegment {
		o.Topic.learnIDs(filepath.Dir(path))
	}
	p := &printer{w: w, json: o.JSON, showSecrets: o.ShowSecrets}
	p.head(path, h)
	var end summary
	switch h.kind {
	case kindQuorumState, kindMetaProperties:
		end, err = textFile(p, buffered, path, h.kind)
	default:
		end, err = batches(p, buffered, path, h, o.Topic)
	}
	p.end(end, err)
	if o.Warn != nil {
		for _, warning := range metadata.NewerWarnings(end.level) {
			o.Warn(warning)
		}
	}
	if flushErr := p.flush(); err == nil {
		err = flushErr
	}
	return err
}

// summary has the content of the last line about a file.
type summary struct {
	batches, records, bytes, zeroBytes int64

	level       features.MetadataVersion // the last one in the file, or 0
	onlyUnknown bool                     // the only error is a record of a later release
}

// printed returns path with control characters replaced, so that it stays on one line.
func printed(path string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return '\uFFFD'
		}
		return r
	}, path)
}
