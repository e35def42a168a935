package metaprops

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"

	"kstorage/internal/base/javatext"
	"kstorage/internal/config/javaprops"
)

// Encode returns the content of the file as Kafka writes it on Java 17. The date goes into the comment at the top, in
// its own time zone.
func (p Properties) Encode(date time.Time) []byte {
	dst := append(appendDate([]byte("#\n#"), date), '\n')
	for _, property := range p.properties() {
		dst = append(append(dst, property.key...), '=')
		dst = append(appendLatin1(dst, javaprops.AppendValue(nil, property.value)), '\n')
	}
	return dst
}

type property struct{ key, value string }

// properties returns the properties in the order of a hash table of Java 17. On Java 25, Kafka writes them sorted. No
// reader depends on the order.
func (p Properties) properties() []property {
	properties := make([]property, 0, 4)
	if p.NodeID != NoNode || p.Version != V0 {
		properties = append(properties, property{p.nodeKey(), strconv.Itoa(int(p.NodeID))})
	}
	if !p.DirectoryID.IsZero() || p.zeroDirectoryID {
		properties = append(properties, property{keyDirectoryID, p.DirectoryID.String()})
	}
	properties = append(properties, property{keyVersion, strconv.Itoa(int(p.Version))})
	if p.hasClusterID() {
		properties = append(properties, property{keyClusterID, p.ClusterID})
	}
	return properties
}

// hasClusterID reports whether the file has a cluster id. In version 1 an empty id counts: Kafka's formatter stores it
// if a script passes an unset variable.
func (p Properties) hasClusterID() bool { return p.ClusterID != "" || p.Version == V1 }

// appendDate appends date as java.util.Date prints it. If the time zone database has no name for the zone, only an
// offset, appendDate writes the offset in Java's form.
func appendDate(dst []byte, date time.Time) []byte {
	zone, _ := date.Zone()
	if zone == "" || strings.HasPrefix(zone, "+") || strings.HasPrefix(zone, "-") {
		zone = "GMT" + date.Format("-07:00")
	}
	dst = date.AppendFormat(dst, "Mon Jan 02 15:04:05 ")
	dst = append(append(dst, zone...), ' ')
	return date.AppendFormat(dst, "2006")
}

// appendLatin1 appends UTF-8 text in ISO-8859-1. Characters that ISO-8859-1 lacks become Java escapes.
func appendLatin1(dst, text []byte) []byte {
	for _, r := range string(text) {
		if r <= 0xff {
			dst = append(dst, byte(r))
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			dst = fmt.Appendf(dst, `\u%04X`, unit)
		}
	}
	return dst
}

// AsKafkaReads returns the cluster id that a server reads after Kafka's formatter was given id. That is id if it is
// ASCII, else one character for each of its bytes. Use it for Properties.ClusterID.
func AsKafkaReads(id string) string { return javatext.Latin1(id) }

// SameClusterID reports whether given, the argument of a formatter, means the stored id. It may be the id itself or the
// text after `cluster.id=` in the file. Scripts copy this text with its escapes, which ids that end in `==` have.
func SameClusterID(stored, given string) bool {
	if stored == AsKafkaReads(given) {
		return true
	}
	if strings.ContainsAny(given, "\r\n") {
		return false
	}
	parsed, err := javaprops.Parse([]byte(keyClusterID + "=" + given))
	return err == nil && len(parsed) == 1 && parsed[0].Value == stored
}
