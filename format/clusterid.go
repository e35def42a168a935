package format

import (
	"crypto/rand"
	"fmt"
	"unicode"
	"unicode/utf16"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/config/javaprops"
	"kstorage/metaprops"
)

// NewClusterID returns a random id for a new cluster, as kafka-storage random-uuid does.
func NewClusterID() string {
	id, _ := kafkaid.New(rand.Reader) // that reader never fails
	return kafkaid.String(id)
}

// asInFile returns an exact cluster id in a form that metaprops.SameClusterID does not convert: with the escapes of a
// properties file, unless it is ASCII.
func asInFile(id string) string {
	if metaprops.AsKafkaReads(id) == id {
		return id
	}
	var text []byte
	for _, unit := range utf16.Encode([]rune(string(javaprops.AppendValue(nil, id)))) {
		if unit > unicode.MaxASCII {
			text = fmt.Appendf(text, `\u%04X`, unit)
		} else {
			text = append(text, byte(unit))
		}
	}
	return string(text)
}
