package keystore

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"os"
	"reflect"
	"testing"
)

// read returns one of the stores with which package security tests its settings.
func read(t testing.TB, name string) []byte {
	t.Helper()
	b, err := os.ReadFile("../testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// A store that is cut off or has a wrong byte is an error, and causes no panic.
func TestCorruptJKS(t *testing.T) {
	whole := read(t, "keystore.jks")
	for i := range whole {
		if _, err := readJKS(whole[:i], "changeit"); err == nil {
			t.Errorf("cut at %d: no error", i)
		}
		corrupt := bytes.Clone(whole)
		corrupt[i] ^= 0x80
		if _, err := readJKS(corrupt, "changeit"); err == nil {
			t.Errorf("corrupt at %d: no error", i)
		}
	}
}

func FuzzJKS(f *testing.F) {
	f.Add(read(f, "keystore.jks"))
	f.Add(read(f, "truststore.jks"))
	f.Fuzz(func(_ *testing.T, data []byte) {
		entries, _ := readJKS(data, "")
		for _, e := range entries {
			e.Certificate("other-secret")
		}
	})
}

func FuzzPKCS8(f *testing.F) {
	for _, name := range []string{"client-key-encrypted.pem", "client-key-sha1.pem", "client-key-3des.pem"} {
		block, _ := pem.Decode(read(f, name))
		f.Add(block.Bytes)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		// Data without these bytes has no iteration count in the millions.
		if len(data) < 4096 && !bytes.Contains(data, []byte{2, 4}) && !bytes.Contains(data, []byte{2, 3}) {
			Entry{Key: data, Encrypted: true}.PrivateKey("changeit")
		}
	})
}

// The first two stores are from go-pkcs12's encoder Modern2026, and from openssl pkcs12 -export -legacy.
func TestPKCS12WithRareMAC(t *testing.T) {
	for name, password := range map[string]string{
		"pbmac1.p12": "pw", "empty-password.p12": "", "mac-sha512-224.p12": "changeit", "mac-sha512-256.p12": "changeit",
	} {
		entries, err := readPKCS12(read(t, name), password)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if _, err := entries[0].Certificate(password); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := readPKCS12(read(t, name), "wrong"); err != ErrPassword {
			t.Errorf("%s with a wrong password: %v", name, err)
		}
	}
}

// A changed byte is an error, or changes nothing that is read.
func TestCorruptPKCS12(t *testing.T) {
	whole := read(t, "stores/legacy.p12")
	want, err := readPKCS12(whole, "changeit")
	if err != nil || len(want[0].Chain) != 3 {
		t.Fatal(want, err)
	}
	for i := 0; i < len(whole); i += 23 {
		corrupt := bytes.Clone(whole)
		corrupt[i] ^= 1
		if got, err := readPKCS12(corrupt, "changeit"); err == nil && !reflect.DeepEqual(got, want) {
			t.Errorf("byte %d: no error", i)
		}
		if _, err := readPKCS12(whole[:i], "changeit"); err == nil {
			t.Errorf("cut at %d: no error", i)
		}
	}
}

func FuzzPKCS12(f *testing.F) {
	// Without a password, a wrong MAC does not stop the reader, so changed bytes reach the ciphers.
	for _, name := range []string{"unencrypted", "legacy", "openssl"} {
		f.Add(read(f, "stores/"+name+".p12"))
	}
	f.Fuzz(func(_ *testing.T, data []byte) { readPKCS12(data, "") })
}

// The vectors are those of RFC 2268, section 5, whose key bits are all effective.
func TestRC2(t *testing.T) {
	for _, vector := range []string{
		"ffffffffffffffff ffffffffffffffff 278b27e42e2f0d49", "3000000000000000 1000000000000001 30649edf9be7d2c2",
		"88bca90e90875a7f0f79c384627bafb2 0000000000000000 2269552ab0f85ca6",
	} {
		var key, plain, data []byte
		fmt.Sscanf(vector, "%x %x %x", &key, &plain, &data)
		block, err := newRC2(key)
		if err != nil {
			t.Fatal(err)
		}
		block.Decrypt(data, data)
		if !bytes.Equal(data, plain) {
			t.Errorf("%s: %x", vector, data)
		}
	}
}
