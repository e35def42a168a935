package election

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"maps"
	"math"
	"slices"
)

// The readings are one entry of --lost-disks: readingsPrefix, and then base64. In decimal numbers, those of 10,000
// partitions would not fit into a command. The bytes are a CRC-32, and then unsigned varints:
//
//	0, broker, topic                                         begins the readings of a topic on a broker
//	partition + 1, leader epoch, last epoch + 1, end offset  is a reading
//
// The checksum keeps a slip in a paste from making a log seem shorter.
const readingsPrefix = "read="

var errCorruptReadings = errors.New("the entry that begins with " + readingsPrefix +
	" is incomplete or changed: paste it as it was printed")

// text returns an entry of at most room bytes, or "". omitted counts the readings that do not fit.
func (all readings) text(room int) (entry string, omitted int) {
	omitted = len(all)
	var body []byte
	var previous readingKey
	for i, key := range slices.SortedFunc(maps.Keys(all), compareReadingKeys) {
		longer := body
		if i == 0 || key.broker != previous.broker || key.topic != previous.topic {
			longer = appendVarints(longer, 0, uint64(key.broker), key.topic)
		}
		read := all[key]
		longer = appendVarints(longer,
			uint64(key.partition+1), uint64(key.leaderEpoch), uint64(read.lastEpoch+1), uint64(read.endOffset))
		if len(readingsPrefix)+base64.RawURLEncoding.EncodedLen(crc32.Size+len(longer)) > room {
			break
		}
		body = longer
		previous = key
		omitted--
	}
	if body == nil {
		return "", omitted
	}
	checksum := binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(body))
	return readingsPrefix + base64.RawURLEncoding.EncodeToString(append(checksum, body...)), omitted
}

func compareReadingKeys(a, b readingKey) int {
	return cmp.Or(cmp.Compare(a.broker, b.broker), cmp.Compare(a.topic, b.topic),
		cmp.Compare(a.partition, b.partition), cmp.Compare(a.leaderEpoch, b.leaderEpoch))
}

func appendVarints(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

// parse adds the readings of an entry without its prefix.
func (all readings) parse(text string) error {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) < crc32.Size || binary.BigEndian.Uint32(b) != crc32.ChecksumIEEE(b[crc32.Size:]) {
		return errCorruptReadings
	}
	numbers := varints{rest: b[crc32.Size:]}
	var key readingKey
	for len(numbers.rest) > 0 {
		first := numbers.next(math.MaxInt32)
		if first == 0 {
			key.broker = int32(numbers.next(math.MaxInt32))
			key.topic = numbers.next(math.MaxUint64)
			continue
		}
		key.partition = int32(first) - 1
		key.leaderEpoch = int32(numbers.next(math.MaxInt32))
		lastEpoch := int32(numbers.next(math.MaxInt32)) - 1
		all[key] = reading{lastEpoch: lastEpoch, endOffset: int64(numbers.next(math.MaxInt64))}
	}
	return numbers.err
}

// varints reads numbers until one is missing or too large.
type varints struct {
	rest []byte
	err  error
}

func (v *varints) next(limit uint64) uint64 {
	n, size := binary.Uvarint(v.rest)
	if size <= 0 || n > limit {
		*v = varints{err: errCorruptReadings}
		return 0
	}
	v.rest = v.rest[size:]
	return n
}
