package record

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
	"pgregory.net/rapid"
)

func unhex(tb testing.TB, s string) []byte {
	b, err := hex.DecodeString(strings.ReplaceAll(s, " ", ""))
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

func TestDecodeErrors(t *testing.T) {
	tests := []struct {
		why, value string
		offset     int64
		reason     string
	}{
		{"nothing", "", 0, "cut off inside a number"},
		{"frame version of the first preview", "00 0c 00", 0, "frame version 0"},
		{"frame version of the future", "02 0c 00", 0, "frame version 2"},
		{"text of another topic", "7b 22 61 22 7d", 0, "frame version 123"},
		{"apiKey that is no longer used", "01 0d 00 00", 1, "unknown apiKey 13"},
		{"apiKey that is free", "01 1f 00 00", 1, "unknown apiKey 31"},
		{"apiKey of format 1, without its batch", "01 1e 00 03 61 62 00", 1, "unknown apiKey 30"},
		{"apiKey beyond 16 bits", "01 8c 80 04 00 00", 1, "unknown apiKey 65548"},
		{"version beyond 16 bits", "01 0c 80 80 02 00", 2, "invalid record version 32768"},
		{"no body", "01 0c 00", 3, "cut off inside a number"},
		{"text cut", "01 0c 00 05 61 62", 3, "Name has length 4, but 2 bytes are left"},
		{"text null", "01 0c 00 00 00 01 00", 3, "Name is null"},
		{"number cut", "01 0c 00 02 61 00", 5, "2 bytes are needed"},
		{"tagged fields missing", "01 0c 00 02 61 00 01", 7, "cut off inside a number"},
		{"more bytes", "01 0c 00 02 61 00 01 00 ff", 8, "1 bytes after the end"},
		{"length of 5 bytes too large", "01 0c 00 ff ff ff ff 0f", 8, "too large"},
		{"length of more than 64 bits", "01 0c 00 ff ff ff ff ff ff ff ff ff ff 01", 3, "64 bits"},
		{"length in more bytes than needed", "01 0c 00 82 00 61 00 01 00", 3, "in 2 bytes instead of 1"},
		{"apiKey in more bytes than needed", "01 8c 00 00 02 61 00 01 00", 1, "in 2 bytes instead of 1"},
		{"array longer than the bytes", "01 05 00 00000001 41414141414141414141414141414141 01 00 05 05 00000001", 26,
			"Isr has length 4"},
		{"structs longer than the bytes", "01 0e 00 7f 01 01 00", 3, "Entity has length 126"},
		{"boolean that is neither", "01 0e 00 01 02 61 0000000000000000 02 00", 14, "boolean Remove is 2"},
		{"tagged field cut", "01 17 00 01 00 7f 02 61", 6, "127 bytes are needed"},
		{"tagged field longer than its content", "01 17 00 01 00 03 02 61 62", 8,
			"1 bytes after the end of tagged field Name"},
		{"tagged field shorter than its content", "01 17 00 01 00 02 05 61 62 63 64", 6,
			"Name has length 4, but 1 bytes are left"},
		{"tagged fields that do not ascend", "01 11 01 00000001 0000000000000002 02 01 01 01 00 01 01", 19,
			"tagged field 0 follows 1"},
		{"tagged field twice", "01 11 00 00000001 0000000000000002 02 00 01 01 00 01 01", 19, "tagged field 0 follows 0"},
		{"tagged field of a later version", "01 11 00 00000001 0000000000000002 01 01 01 01", 16,
			"tagged field InControlledShutdown in version 0"},
		{"tagged field missing", "01 14 00 02 05 00", 6, "cut off inside a number"},
	}
	for _, test := range tests {
		t.Run(test.why, func(t *testing.T) {
			_, err := Decode(unhex(t, test.value))
			var corrupt *CorruptError
			if !errors.As(err, &corrupt) || corrupt.Offset != test.offset || !strings.Contains(corrupt.Reason, test.reason) {
				t.Errorf("got %v, want byte %d: …%s…", err, test.offset, test.reason)
			}
		})
	}
}

func TestDecodeControlErrors(t *testing.T) {
	tests := []struct{ why, key, value, reason string }{
		{"short key", "0000", "00000000", "has 2 bytes instead of 4"},
		{"a transaction's marker", "00000001", "000000000000", "unknown control record type 1"},
		{"unknown type", "00000007", "0000", "unknown control record type 7"},
		{"negative type", "0000ffff", "0000", "unknown control record type -1"},
		{"short value", "00000004", "00", "SnapshotFooter has only 1 bytes"},
		{"negative version", "00000004", "ffff00", "invalid version -1"},
		{"more bytes", "00000004", "00000000", "1 bytes after the end"},
	}
	for _, test := range tests {
		t.Run(test.why, func(t *testing.T) {
			_, err := DecodeControl(unhex(t, test.key), unhex(t, test.value))
			var corrupt *CorruptError
			if !errors.As(err, &corrupt) || !strings.Contains(corrupt.Reason, test.reason) {
				t.Errorf("got %v, want …%s…", err, test.reason)
			}
		})
	}
}

// TestAccepted decodes records that Kafka does not write, but that must be accepted and encoded again unchanged.
func TestAccepted(t *testing.T) {
	tests := []struct{ why, value, json string }{
		{"a version newer than the table has the newest layout", "01 0c 07 02 61 0005 00",
			`{"type":"FEATURE_LEVEL_RECORD","version":7,"data":{"name":"a","featureLevel":5}}`},
		{"and the newest fields", "01 11 09 00000001 0000000000000002 01 03 01 01",
			`{"type":"BROKER_REGISTRATION_CHANGE_RECORD","version":9,"data":{"brokerId":1,"brokerEpoch":2,"cordonedLogDirs":[]}}`},
		{"a tagged field with its default value", "01 17 00 01 00 01 00",
			`{"type":"BEGIN_TRANSACTION_RECORD","version":0,"data":{}}`},
		{"text that is not UTF-8", "01 ee09 00 04 61ff62 00",
			`{"type":"CLUSTER_ID_RECORD","version":0,"data":{"clusterId":"a` + "\ufffd" + `b"}}`},
		{"an unknown tagged field", "01 11 00 00000001 0000000000000002 02 00 01 ff 04 01 01",
			`{"type":"BROKER_REGISTRATION_CHANGE_RECORD","version":0,"data":{"brokerId":1,"brokerEpoch":2,"fenced":-1}}`},
	}
	for _, test := range tests {
		t.Run(test.why, func(t *testing.T) {
			value := unhex(t, test.value)
			r, err := Decode(value)
			if err != nil {
				t.Fatal(err)
			}
			if got := string(AppendJSON(nil, r)); got != test.json {
				t.Errorf("JSON\n got %s\nwant %s", got, test.json)
			}
			if again, err := r.AppendValue(nil); err != nil || !bytes.Equal(again, value) {
				t.Errorf("encoded again: %x, %v", again, err)
			}
		})
	}
}

// TestLiterals compares records of testdata with literals, so that two swapped fields cannot hide in a round trip.
func TestLiterals(t *testing.T) {
	dir := func(n byte) uuid.UUID { return uuid.UUID{1, 2, 3, 4, 5, 6, 7, 8, 15: n} }
	built := map[string]Record{
		"PartitionRecord/2/full": &Partition{
			Version: 2, PartitionID: 2, TopicID: dir(2), Replicas: []int32{4, 5}, ISR: []int32{6, 7},
			RemovingReplicas: []int32{8, 9}, AddingReplicas: []int32{10, 11}, Leader: 12, LeaderEpoch: 13, PartitionEpoch: 14,
			Directories: []uuid.UUID{dir(14), dir(15)}, LeaderRecoveryState: 17,
			EligibleLeaderReplicas: []int32{18, 19}, LastKnownELR: []int32{20, 21},
		},
		"ClientQuotaRecord/0/full": &ClientQuota{
			Entity: []QuotaEntity{{EntityType: "s1", EntityName: new("s2")}, {EntityType: "s3", EntityName: new("s4")}},
			Key:    "s5", Value: 1.5, Remove: true,
		},
		"ClientQuotaRecord/0/nulls": &ClientQuota{Entity: []QuotaEntity{{}}},
		"DelegationTokenRecord/0/full": &DelegationToken{
			Owner: "s1", Requester: "s2", Renewers: []string{"s3", "s4"},
			IssueTimestamp: 6, MaxTimestamp: 7, ExpirationTimestamp: 8, TokenID: "s8",
		},
		"UserScramCredentialRecord/0/full": &UserScramCredential{
			Name: "s1", Mechanism: 3, Salt: []byte{0x6f, 0x7a, 0x85, 0x90, 0x9b}, Iterations: 7,
			StoredKey: []byte{0x94, 0x9f, 0xaa, 0xb5, 0xc0}, ServerKey: []byte{0xb9, 0xc4, 0xcf, 0xda, 0xe5},
		},
	}
	for _, c := range kafkaCases(t) {
		r := built[c.name]
		if r == nil {
			continue
		}
		delete(built, c.name)
		if got, err := Decode(c.value); err != nil || !reflect.DeepEqual(got, r) {
			t.Errorf("%s: %v\n got %+v\nwant %+v", c.name, err, got, r)
		}
		if got, err := r.AppendValue(nil); err != nil || !bytes.Equal(got, c.value) {
			t.Errorf("%s: %v\n got %x\nwant %x", c.name, err, got, c.value)
		}
	}
	if len(built) > 0 {
		t.Errorf("not found in testdata: %v", built)
	}
}

// TestUnknownTags: unknown tagged fields survive a change of the record, also in its structs.
func TestUnknownTags(t *testing.T) {
	long := bytes.Repeat([]byte{7}, 200)
	r := &RegisterBroker{Version: 4, Endpoints: make([]Endpoint, 1)}
	r.Tags.AddUnknown(5, long)
	r.Tags.AddUnknown(1262, nil)
	r.Endpoints[0].Tags.AddUnknown(0, []byte("x"))
	for _, dirs := range [][]uuid.UUID{nil, make([]uuid.UUID, 9)} { // the size of nine takes two bytes
		r.LogDirs = dirs
		value, err := r.AppendValue(nil)
		if err != nil {
			t.Fatal(err)
		}
		decoded, err := Decode(value)
		if err != nil {
			t.Fatal(err)
		}
		r = decoded.(*RegisterBroker)
		if !bytes.Equal(r.Tags.Unknown(5), long) || r.Tags.Unknown(1262) == nil || r.Tags.Unknown(6) != nil ||
			string(r.Endpoints[0].Tags.Unknown(0)) != "x" || !slices.Equal(r.LogDirs, dirs) {
			t.Fatalf("got %+v", r)
		}
	}
}

func TestEncodeErrors(t *testing.T) {
	tests := []struct {
		why    string
		record Record
		field  string
	}{
		{"text too long", &ClusterID{ClusterID: strings.Repeat("a", 1<<15)}, "ClusterId"},
		{"text of an array too long", &DelegationToken{Renewers: []string{strings.Repeat("a", 1<<15)}}, "Renewers"},
		{"a field that the version doesn't have", &RegisterBroker{InControlledShutdown: true}, "InControlledShutdown"},
		{"the same for a tagged field", &RegisterBroker{Version: 3, CordonedLogDirs: []uuid.UUID{}}, "CordonedLogDirs"},
		{"the same in a struct", &LeaderChange{Voters: []VoterKey{{VoterDirectoryID: uuid.UUID{1}}}}, "VoterDirectoryId"},
	}
	for _, test := range tests {
		t.Run(test.why, func(t *testing.T) {
			_, err := test.record.AppendValue(nil)
			var wrong *RecordError
			if !errors.As(err, &wrong) || wrong.Field != test.field || wrong.Message != test.record.Message() {
				t.Errorf("got %v, want field %s", err, test.field)
			}
		})
	}
}

// TestDecoderReuse decodes all records of testdata with one Decoder, alternating between small and large ones.
func TestDecoderReuse(t *testing.T) {
	var d Decoder
	cases := kafkaCases(t)
	for range 3 {
		for i := range cases {
			for _, c := range []kafkaCase{cases[i], cases[len(cases)-1-i]} {
				if c.message.Control {
					continue
				}
				r, err := d.Decode(c.value)
				if err != nil {
					t.Fatal(err)
				}
				if got := string(AppendJSON(nil, r)); got != c.json {
					t.Fatalf("%s\n got %s\nwant %s", c.name, got, c.json)
				}
			}
		}
	}
}

// fill sets the exported fields of a struct to values that rapid draws.
func fill(t *rapid.T, v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(rapid.Bool().Draw(t, "bool"))
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(rapid.Int64().Draw(t, "int"))
	case reflect.Uint8, reflect.Uint16:
		v.SetUint(rapid.Uint64().Draw(t, "uint"))
	case reflect.Float64:
		v.SetFloat(rapid.Float64().Draw(t, "float"))
	case reflect.String:
		v.SetString(rapid.String().Draw(t, "string"))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(t, v.Elem())
	case reflect.Slice:
		n := rapid.IntRange(0, 10).Draw(t, "length")
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		fallthrough
	case reflect.Array:
		for _, element := range v.Seq2() {
			fill(t, element)
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() && field.Name != "Version" && rapid.IntRange(0, 3).Draw(t, "set") > 0 {
				fill(t, value)
			}
		}
	}
}

func TestAnyRecord(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &messages[rapid.IntRange(0, len(messages)-1).Draw(t, "message")]
		r := m.New(m.Latest)
		fill(t, reflect.ValueOf(r).Elem())
		value, err := r.AppendValue(nil)
		if err != nil {
			t.Fatal(err)
		}
		back, err := decodeAs(m, value)
		if err != nil {
			t.Fatalf("%x: %v", value, err)
		}
		again, err := back.AppendValue(nil)
		if err != nil || !bytes.Equal(again, value) {
			t.Fatalf("encoded again: %v\n got %x\nwant %x", err, again, value)
		}
		text := AppendJSON(nil, back)
		if !json.Valid(text) || !bytes.Equal(text, AppendJSON(nil, r)) {
			t.Fatalf("JSON\n got %s\nwant %s", text, AppendJSON(nil, r))
		}
	})
}

func TestDouble(t *testing.T) {
	// As java.lang.Double prints them since Java 19. Those in testdata are the same in all versions.
	for want, x := range map[string]float64{
		"1.0E23": 1e23, "2.0E-4": 2e-4, "4.9E-324": math.SmallestNonzeroFloat64, "1.0E7": 1e7, "9999999.999": 9999999.999,
		"0.001": 0.001,
		"-12.0": -12, "1.7976931348623157E308": math.MaxFloat64,
	} {
		if got := string(jsonFloat(nil, x)); got != want {
			t.Errorf("%g: got %s, want %s", x, got, want)
		}
	}
}
