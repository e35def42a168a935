package dump

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// printer collects lines in buf and writes them in large pieces. err is the first error of w.
type printer struct {
	w           io.Writer
	json        bool
	showSecrets bool
	buf         []byte
	err         error

	timestamp int64 // of the batch
}

const writeSize = 64 << 10

func (p *printer) line() {
	p.buf = append(p.buf, '\n')
	if len(p.buf) >= writeSize {
		p.flush()
	}
}

func (p *printer) flush() error {
	if p.err == nil {
		_, p.err = p.w.Write(p.buf)
	}
	p.buf = p.buf[:0]
	return p.err
}

func (p *printer) printf(format string, args ...any) { p.buf = fmt.Appendf(p.buf, format, args...) }

// number appends a key and a number.
func (p *printer) number(key string, n int64) {
	p.buf = append(p.buf, key...)
	p.buf = strconv.AppendInt(p.buf, n, 10)
}

func (p *printer) head(path string, h head) {
	if p.json {
		p.buf = append(p.buf, `{"version":1,"file":`...)
		p.buf = record.AppendText(p.buf, []byte(path))
		p.printf(`,"kind":"%s"`, h.kind)
		if h.id != nil {
			p.printf(`,"endOffset":%d,"epoch":%d`, h.id.EndOffset, h.id.Epoch)
		}
		if h.baseOffset != nil {
			p.printf(`,"baseOffset":%d`, *h.baseOffset)
		}
		p.buf = append(p.buf, '}')
	} else {
		p.printf("%s: %s", printed(path), h)
	}
	p.line()
}

func (h head) String() string {
	switch h.kind {
	case kindCheckpoint:
		switch {
		case h.id == nil:
			return "metadata snapshot"
		case *h.id == snapshot.ID{}:
			return "zero checkpoint"
		}
		return fmt.Sprintf("metadata snapshot, end offset %d, epoch %d", h.id.EndOffset, h.id.Epoch)
	case kindBootstrap:
		return "bootstrap metadata of a release before 4.4"
	case kindSegment:
		if h.baseOffset != nil {
			return fmt.Sprintf("segment of the metadata log, first offset %d", *h.baseOffset)
		}
		return "segment of the metadata log"
	}
	return string(h.kind)
}

func (p *printer) batch(b *record.Batch) {
	p.timestamp = b.Timestamp
	if p.json {
		p.printf(`{"batch":{"baseOffset":%d,"lastOffset":%d,"count":%d,"partitionLeaderEpoch":%d,"isControl":%t,`+
			`"position":%d,"timestamp":%d,"size":%d,"compression":"%s","crc":%d}}`, b.BaseOffset, b.LastOffset(), b.Count,
			b.LeaderEpoch, b.Control, b.Position, b.Timestamp, b.Size, b.Compression, b.CRC)
	} else {
		p.printf("batch at byte %d: offsets %d to %d, %s, epoch %d, ", b.Position, b.BaseOffset, b.LastOffset(),
			problem.Counted(b.Count, recordNoun(b)), b.LeaderEpoch)
		p.buf = appendTime(p.buf, b.Timestamp)
		p.printf(", %d bytes", b.Size)
		if b.Compression != record.None {
			p.printf(" (%s)", b.Compression)
		}
		p.printf(", checksum %08x", b.CRC)
	}
	p.line()
}

func recordNoun(b *record.Batch) string {
	if b.Control {
		return "control record"
	}
	return "record"
}

func (p *printer) record(e record.Entry, r record.Record) {
	level, isLevel := r.(*record.FeatureLevel)
	format1Level := e.Format1 && isLevel
	if format1Level { // a dump shows what the file has
		level.FeatureLevel = record.Format1Level
	}
	if p.json {
		p.number(`{"offset":`, e.Offset)
		p.number(`,"timestamp":`, p.timestamp)
		if r.Message().Control {
			p.buf = append(p.buf, `,"control":true`...)
		}
		begin := len(p.buf)
		p.appendRecord(r, record.AppendJSON)
		p.buf[begin] = ',' // continue the object
	} else {
		p.number("  ", e.Offset)
		p.buf = append(p.buf, ' ')
		p.buf = append(p.buf, r.Message().Type...)
		p.number(" v", int64(record.Version(r)))
		p.buf = append(p.buf, ' ')
		p.appendRecord(r, record.AppendData)
		if format1Level {
			p.printf("  # %s in format 1", features.KIP1262)
		} else {
			p.remark(r)
		}
	}
	p.line()
}

func (p *printer) appendRecord(r record.Record, form func([]byte, record.Record) []byte) {
	if p.showSecrets {
		p.buf = form(p.buf, r)
	} else {
		p.buf = appendWithoutSecrets(p.buf, r, form)
	}
}

// remark explains numbers: feature levels and timestamps.
func (p *printer) remark(r record.Record) {
	var times []int64
	switch r := r.(type) {
	case *record.FeatureLevel:
		if r.Name == features.MetadataVersionName {
			p.printf("  # %s", features.MetadataVersion(r.FeatureLevel))
		}
	case *record.SnapshotHeader:
		times = []int64{r.LastContainedLogTimestamp}
	case *record.DelegationToken:
		times = []int64{r.IssueTimestamp, r.MaxTimestamp, r.ExpirationTimestamp}
	}
	for _, millis := range times {
		p.buf = appendTime(append(p.buf, "  # "...), millis)
	}
}

func (p *printer) undecodable(e record.Entry, reason string) {
	if p.json {
		p.number(`{"offset":`, e.Offset)
		p.number(`,"timestamp":`, p.timestamp)
		p.buf = append(p.buf, `,"error":`...)
		p.buf = record.AppendText(p.buf, []byte(reason))
		p.buf = append(p.buf, `,"value":"`...)
		p.appendBytes(e.Value, base64.StdEncoding.AppendEncode)
		p.buf = append(p.buf, `"}`...)
	} else {
		p.printf("  %d not decoded (%s): ", e.Offset, reason)
		p.appendBytes(e.Value, hex.AppendEncode)
	}
	p.line()
}

// appendBytes appends the value of a record that cannot be decoded, and so may have any secret.
func (p *printer) appendBytes(value []byte, encode func(dst, src []byte) []byte) {
	if p.showSecrets {
		p.buf = encode(p.buf, value)
	} else {
		p.buf = append(p.buf, hidden...)
	}
}

func (p *printer) end(s summary, err error) {
	if p.json {
		p.printf(`{"end":{"batches":%d,"records":%d,"bytes":%d,"zeroBytes":%d,"error":`, s.batches, s.records,
			s.bytes, s.zeroBytes)
		p.failure(err)
		p.buf = append(p.buf, "}}"...)
	} else {
		p.printf("end: ")
		if s.batches > 0 {
			p.printf("%s, %s, ", problem.Counted(s.batches, "batch"), problem.Counted(s.records, "record"))
		}
		p.printf("%s", problem.Counted(s.bytes, "byte"))
		if s.zeroBytes > 0 {
			p.printf(", then %s: a write lost in a crash", problem.Counted(s.zeroBytes, "zero byte"))
		}
		if s.onlyUnknown {
			p.printf("; has unknown records")
		} else if err != nil {
			p.printf("; corrupt")
		}
	}
	p.line()
}

// failure appends an error as JSON.
func (p *printer) failure(err error) {
	if err == nil {
		p.printf("null")
		return
	}
	offset, reason := "null", err.Error()
	if corrupt, ok := errors.AsType[*snapshot.CorruptError](err); ok {
		offset, reason = strconv.FormatInt(corrupt.Offset, 10), corrupt.Reason
	} else if invalid, ok := errors.AsType[*problem.Problem](err); ok {
		reason = invalid.What
	}
	p.printf(`{"offset":%s,"reason":%s}`, offset, record.AppendText(nil, []byte(reason)))
}

// appendTime appends a time in milliseconds since the Unix epoch. A value out of range is appended as a number.
func appendTime(dst []byte, millis int64) []byte {
	const last = 253402300799999 // of the year 9999
	if millis < 0 || millis > last {
		return strconv.AppendInt(dst, millis, 10)
	}
	return time.UnixMilli(millis).UTC().AppendFormat(dst, "2006-01-02T15:04:05.000Z")
}
