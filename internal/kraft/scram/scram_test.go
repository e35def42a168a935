package scram

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
)

// verdict is a line of testdata/kafka-4.4.0.jsonl. It has an argument of --add-scram and what kafka-storage format of
// Apache Kafka 4.4.0 did with it, on a controller at metadata.version 4.4-IV2: either the Credential that it wrote into
// the checkpoint, or the message with which it refused.
type verdict struct {
	Name       string
	Arg        string
	Credential *credential
	Refused    string
}

type credential struct {
	Mechanism                  int8
	Name                       string
	Iterations                 int32
	Salt, StoredKey, ServerKey []byte
}

// derive returns the content of the record for a.
func derive(t *testing.T, a Argument, random io.Reader) credential {
	t.Helper()
	r, err := a.Record(random)
	if err != nil {
		t.Fatal(err)
	}
	return credential{r.Mechanism, r.Name, r.Iterations, r.Salt, r.StoredKey, r.ServerKey}
}

func verdicts(t testing.TB) []verdict {
	file, err := os.Open("testdata/kafka-4.4.0.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var all []verdict
	lines := bufio.NewScanner(file)
	for lines.Scan() {
		var v verdict
		if err := json.Unmarshal(lines.Bytes(), &v); err != nil {
			t.Fatal(err)
		}
		all = append(all, v)
	}
	if err := lines.Err(); err != nil || len(all) == 0 {
		t.Fatal("no verdicts", err)
	}
	return all
}

func TestVerdictsOfKafka(t *testing.T) {
	for _, v := range verdicts(t) {
		t.Run(v.Name, func(t *testing.T) {
			t.Parallel()
			a, err := Parse(v.Arg)
			if v.Credential == nil {
				if err == nil {
					t.Fatalf("accepted, but Kafka refuses: %s", v.Refused)
				}
				return
			}
			if err != nil {
				t.Fatalf("refused: %v", err)
			}
			if a.salt == nil {
				a.salt = v.Credential.Salt // it was random
			}
			if got := derive(t, a, nil); !reflect.DeepEqual(got, *v.Credential) {
				t.Errorf("credential is %+v, Kafka has %+v", got, *v.Credential)
			}
		})
	}
}

func TestParseRefuses(t *testing.T) {
	tests := []struct {
		name, arg, reason string
	}{
		{"comma in the password", "SCRAM-SHA-256=[name=alice,password=ab,cd]", "a comma separates fields"},
		{"comma and equals sign in the password", "SCRAM-SHA-256=[name=alice,password=ab,cd=ef]", "a comma separates fields"},
		{"space after a comma", "SCRAM-SHA-256=[name=alice, password=x]", "the key of field 2"},
		{"name too long for a record", "SCRAM-SHA-256=[name=" + strings.Repeat("é", maxNameBytes/2+1) + ",password=x]",
			"longer than 32767 bytes"},
		{"not UTF-8", "SCRAM-SHA-256=[name=alice,password=\xff]", "not valid UTF-8"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if _, err := Parse(tt.arg); err == nil || !strings.Contains(err.Error(), tt.reason) {
				t.Errorf("Parse = %v, want %q", err, tt.reason)
			}
		})
	}
}

func TestRecordDrawsTheSalt(t *testing.T) {
	a, err := Parse("SCRAM-SHA-512=[name=alice,password=secret]")
	if err != nil {
		t.Fatal(err)
	}
	one, other := derive(t, a, rand.Reader), derive(t, a, rand.Reader)
	if len(one.Salt) != 32 || bytes.Equal(one.Salt, other.Salt) || bytes.Equal(one.StoredKey, other.StoredKey) {
		t.Errorf("salts %x and %x, want two of 32 random bytes", one.Salt, other.Salt)
	}
	if _, err := a.Record(iotest.ErrReader(os.ErrDeadlineExceeded)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("error is %v, want the one of the random source", err)
	}
}

// FuzzParse inserts a secret into an argument. No error may show it.
func FuzzParse(f *testing.F) {
	for _, v := range verdicts(f) {
		f.Add(v.Arg, len(v.Arg)/2)
	}
	f.Fuzz(func(t *testing.T, arg string, at int) {
		const secret = "hunter22"
		if at < 0 || at > len(arg) {
			at = len(arg)
		}
		a, err := Parse(arg[:at] + secret + arg[at:])
		if err != nil {
			if strings.Contains(err.Error(), secret) {
				t.Fatalf("error shows the secret: %v", err)
			}
			return
		}
		if a.Iterations < MinIterations || a.Iterations > MaxIterations || (a.password == "" && a.saltedPassword == nil) {
			t.Fatalf("accepted without a password or with %d iterations", a.Iterations)
		}
	})
}

func BenchmarkParse(b *testing.B) {
	const arg = `SCRAM-SHA-256=[name=alice,salt="MWx2NHBkbnc0ZndxN25vdGN4bTB5eTFrN3E=",password=secret]`
	for b.Loop() {
		if _, err := Parse(arg); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkRecord(b *testing.B) {
	for name := range mechanisms {
		b.Run(name, func(b *testing.B) {
			a, err := Parse(name + "=[name=alice,password=secret]")
			if err != nil {
				b.Fatal(err)
			}
			b.ReportAllocs()
			for b.Loop() {
				if _, err := a.Record(rand.Reader); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
