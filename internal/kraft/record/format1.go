package record

// Format 1 is what release 0.1.0 wrote: level 35 of metadata.version instead of 1262, and apiKey 30 instead of 1262
// for the ClusterIdRecord. Batch.Entries translates both. No file is rewritten, so offsets, epochs and checksums stay
// equal on all replicas, and there is no migration for a crash to interrupt.
//
// Kafka may assign both numbers. They are ours only together in one batch, and only if record 30 decodes exactly as a
// ClusterIdRecord. Format 1 has them together in zero checkpoints, snapshots, the bootstrap and the upgrade.

// Format1Level is the number of metadata.version 4.4-KIP1262 in format 1.
const Format1Level = 35

const currentLevel = 1262

// The FeatureLevelRecord of the level, and the frame version, apiKey and version of a ClusterIdRecord.
const (
	format1LevelRecord = "\x01\x0c\x00\x11metadata.version\x00\x23\x00"
	currentLevelRecord = "\x01\x0c\x00\x11metadata.version\x04\xee\x00"
	format1IDHeader    = "\x01\x1e\x00"
	currentIDHeader    = "\x01\xee\x09\x00"
)

// RepeatsFormat1Level reports whether a FeatureLevelRecord of metadata.version only repeats the finalized level. In
// format 1, a second upgrade to level 35 wrote the level alone, so its batch does not show the format.
func RepeatsFormat1Level(finalized, level int16) bool {
	return finalized == currentLevel && level == Format1Level
}

// format1Translator translates the entries of one batch. It scans the batch at most once, and only if an entry has one
// of the two numbers.
type format1Translator struct{ scanned, isFormat1 bool }

func (t *format1Translator) translate(b *Batch, e *Entry) {
	current := fromFormat1(e.Value)
	if current == nil {
		return
	}
	if !t.scanned {
		t.scanned, t.isFormat1 = true, b.isFormat1()
	}
	if t.isFormat1 {
		e.Value, e.Format1 = current, true
	}
}

// isFormat1 reports whether the batch has both records of format 1.
func (b *Batch) isFormat1() bool {
	var hasLevel, hasID bool
	c := cursor{data: b.records}
	for i := 0; i < b.Count && c.err == nil; i++ {
		if value := b.entry(&c, i).Value; string(value) == format1LevelRecord {
			hasLevel = true
		} else if fromFormat1(value) != nil {
			hasID = true
		}
	}
	return hasLevel && hasID && !b.Control
}

// fromFormat1 returns the current encoding of one of the two records of format 1, and nil for any other value.
func fromFormat1(value []byte) []byte {
	const n = len(format1IDHeader)
	if string(value) == format1LevelRecord {
		return []byte(currentLevelRecord)
	}
	if len(value) < n || string(value[:n]) != format1IDHeader {
		return nil
	}
	current := append([]byte(currentIDHeader), value[n:]...)
	r, _ := Decode(current)
	if id, ok := r.(*ClusterID); !ok || id.ClusterID == "" || id.Tags != (Tags{}) {
		return nil
	}
	return current
}
