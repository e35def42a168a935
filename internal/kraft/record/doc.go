// Package record encodes and decodes the metadata log: metadata records, control records, and the batches that contain
// them.
//
// Each record is a struct, such as Topic, with its own encoder, decoder and JSON printer. They are generated from one
// table (generate/table.go), which lists the fields of each message and the version that introduced each field. A
// nullable string is a pointer, and a nullable array is null if it is nil. A type whose defaults are not all zero has a
// constructor, such as NewPartitionChange.
//
// All messages use the flexible encoding (KIP-482): a length is an unsigned varint of length+1, with 0 for null, and
// each struct ends with a section of tagged fields.
//
//	value of a metadata record (KIP-631)
//	  uvarint 1 (frame version) | uvarint apiKey | uvarint version | fields | tagged fields
//	control record (KIP-595, KIP-630, KIP-853)
//	  key:   int16 0 | int16 type
//	  value: int16 version (the message's first field) | other fields | tagged fields
//	batch (v2, KIP-98)
//	   0 baseOffset int64           | 8 length int32 (of what follows)  | 12 partitionLeaderEpoch int32
//	  16 magic int8 = 2             | 17 CRC-32C uint32 (of byte 21 on) | 21 attributes int16
//	  23 lastOffsetDelta int32      | 27 baseTimestamp int64            | 35 maxTimestamp int64
//	  43 producerId int64 = -1      | 51 producerEpoch int16 = -1       | 53 baseSequence int32 = -1
//	  57 count int32                | 61 records, compressed if the attributes say so
//	record of a batch
//	  varint length | attributes int8 = 0 | timestampDelta varint = 0 | offsetDelta varint |
//	  keyLength varint | key | valueLength varint | value | headerCount varint = 0
//
// The decoders reject what a metadata log cannot have, with position and reason: producers, headers, several timestamps
// in one batch, gaps between offsets, varints longer than needed. So the encoders reproduce everything that the
// decoders accept byte for byte, except for compression: they write batches uncompressed. Unknown tagged fields are
// kept. Like Kafka, the decoder reads a record whose version is newer than the table in the newest known layout. An
// unknown apiKey is an error.
//
// Only IntactAfterCut reads the segment of a topic, and it decodes no record.
//
// The meaning of records, and the files and offsets of a log, belong to other packages.
package record

//go:generate go run ./generate generated.go
