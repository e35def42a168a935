package textfile

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

func encode(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func little(text string) string { return encode(binary.LittleEndian, text) }
func big(text string) string    { return encode(binary.BigEndian, text) }

const sample = "#控制器的配置 これはのうどです 😀\r\nnode.id=1\r\n"

func TestDecode(t *testing.T) {
	for _, tt := range []struct {
		name, raw, want string
		encoding        Encoding
	}{
		{"empty", "", "", Plain},
		{"UTF-8", sample, sample, Plain},
		{"ISO-8859-1", "\xe4=\xff\xfe", "\xe4=\xff\xfe", Plain},
		{"zeros after a crash", "#\x00\x00\x00\x00", "#\x00\x00\x00\x00", Plain},
		{"mark", byteOrderMark + sample, sample, Marked},
		{"mark of a concatenated file", sample + byteOrderMark + sample, sample + sample, Marked},
		{"mark in a value", "a=" + byteOrderMark, "a=" + byteOrderMark, Plain},
		{"UTF-16LE", little(byteOrderMark + sample), sample, UTF16},
		{"UTF-16BE", big(byteOrderMark + sample), sample, UTF16},
		{"UTF-16LE without a mark", little(sample), sample, UTF16},
		{"UTF-16BE without a mark", big(sample), sample, UTF16},
	} {
		text, encoding, err := Decode([]byte(tt.raw))
		if string(text) != tt.want || encoding != tt.encoding || err != nil {
			t.Errorf("%s: got %q, %s, %v", tt.name, text, encoding, err)
		}
	}
}

func TestDecodeNamesLineAndEncoding(t *testing.T) {
	for _, tt := range []struct{ raw, want string }{
		{sample + little("a=b\r\n"), "line 3 is in UTF-16"},
		{sample + little("\r\na=b\r\n"), "line 4 is in UTF-16"},
		{sample + little(byteOrderMark+"a=b"), "line 3 is in UTF-16"},
		{sample + big("a=b\n") + sample, "line 3 is in UTF-16"},
		{little(sample) + "security.protocol=SSL\n", "line 3 is not in UTF-16"},
		{big(sample) + "node.id=2\n" + big(sample), "line 3 is not in UTF-16"},
		{little(sample) + "x", "line 3 is not in UTF-16"},
		{"\xFF\xFE\x00\x00a\x00\x00\x00", "line 1 is in UTF-32"},
	} {
		if _, _, err := Decode([]byte(tt.raw)); err == nil || !strings.HasPrefix(err.Error(), tt.want) {
			t.Errorf("%q: got %v, want %s", tt.raw, err, tt.want)
		}
	}
}

func TestLimit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "f")
	for size, want := range map[int64]error{MaxBytes: nil, MaxBytes + 1: ErrTooLarge} {
		if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, size)); err != nil {
			t.Fatal(err)
		}
		if _, err := ReadRaw(path); !errors.Is(err, want) {
			t.Errorf("%d bytes: got %v, want %v", size, err, want)
		}
	}
}
