package security

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// selfSigned returns a PEM file with a key, and a certificate that is valid for a day.
func selfSigned(t *testing.T, from time.Time) []byte {
	public, key, _ := ed25519.GenerateKey(nil)
	encoded, _ := x509.MarshalPKCS8PrivateKey(key)
	c := x509.Certificate{Subject: pkix.Name{CommonName: "node1"}, NotBefore: from, NotAfter: from.Add(24 * time.Hour)}
	signed, err := x509.CreateCertificate(rand.Reader, &c, &c, public, key)
	if err != nil {
		t.Fatal(err)
	}
	return slices.Concat(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encoded}),
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}))
}

// renewal is a listener whose trust store has its first certificate and the next one, which is valid in an hour.
type renewal struct {
	t           *testing.T
	keys, trust string
	next        []byte
	stores      *ReloadingStores
	first       certificates
	reports     []error
}

func inRenewal(t *testing.T, test func(t *testing.T, r *renewal)) {
	synctest.Test(t, func(t *testing.T) {
		dir, first := t.TempDir(), selfSigned(t, time.Now())
		r := &renewal{t: t, keys: filepath.Join(dir, "keys"), trust: filepath.Join(dir, "trust")}
		r.next = selfSigned(t, time.Now().Add(time.Hour))
		r.write(r.keys, first)
		r.write(r.trust, slices.Concat(first, r.next))
		trust := "ssl.truststore.type=PEM\nssl.truststore.location=" + r.trust
		r.stores = newServer(t, "SSL", nil, serverKeys+r.keys, trust).Stores()
		r.stores.OnReload(func(err error) { r.reports = append(r.reports, err) }, nil)
		r.first = r.stores.current()
		test(t, r)
	})
}

// write keeps the time of an existing file, as chmod does. A file of the same size then looks unchanged.
func (r *renewal) write(path string, data []byte) {
	if err := os.WriteFile(path, data, 0o600); err != nil {
		r.t.Fatal(err)
	}
	if err := os.Chtimes(path, time.Time{}, time.Unix(1, 0)); err != nil {
		r.t.Fatal(err)
	}
}

func (r *renewal) replace(path string, data []byte) {
	r.write(path+".new", data)
	if err := os.Rename(path+".new", path); err != nil {
		r.t.Fatal(err)
	}
}

func TestCertificateIsUsedOnceItIsValid(t *testing.T) {
	inRenewal(t, func(t *testing.T, r *renewal) {
		r.replace(r.keys, r.next)
		for range 61 {
			valid := !time.Now().Before(r.first.certificate.Leaf.NotBefore.Add(time.Hour))
			if used := r.stores.current().certificate != r.first.certificate; used != valid {
				t.Fatalf("at %v: used %t", time.Now(), used)
			}
			time.Sleep(time.Minute)
		}
		if len(r.reports) != 2 || r.reports[0] == nil || r.reports[1] != nil {
			t.Errorf("reports: %v", r.reports)
		}
	})
}

// A store that cannot be used is read again, but not for each connection, and it does not hold up the other store.
func TestStoresAreRetriedIndependently(t *testing.T) {
	for _, keysFail := range []bool{true, false} {
		inRenewal(t, func(t *testing.T, r *renewal) {
			time.Sleep(time.Hour)
			failing, other := r.trust, r.keys
			if keysFail {
				failing, other = other, failing
			}
			check := func(step string, wantFailing bool) {
				t.Helper()
				now := r.stores.current()
				newFailing, newOther := now.roots != r.first.roots, now.certificate != r.first.certificate
				if keysFail {
					newFailing, newOther = newOther, newFailing
				}
				if newFailing != wantFailing || !newOther {
					t.Errorf("%s, %s: it is in use: %t; the other is: %t", filepath.Base(failing), step, newFailing, newOther)
				}
			}
			r.replace(failing, make([]byte, len(r.next)))
			r.replace(other, r.next)
			check("unusable", false)
			r.write(failing, r.next)
			check("just repaired", false)
			time.Sleep(5 * time.Second)
			check("later", true)
		})
	}
}
