package certpath

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"slices"
	"testing"
)

// A chain within the limit can still have thousands of name parts.
func TestSubjectFormatsOnlyWhatItShows(t *testing.T) {
	part := pkix.AttributeTypeAndValue{Type: asn1.ObjectIdentifier{1, 2}, Value: "x"}
	c := &x509.Certificate{Subject: pkix.Name{Names: slices.Repeat([]pkix.AttributeTypeAndValue{part}, 4000)}}
	if allocations := testing.AllocsPerRun(1, func() { Subject(c) }); allocations > 4000 {
		t.Errorf("%v allocations", allocations)
	}
}
