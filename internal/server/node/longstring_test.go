package node

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/wire"
)

// TestErrorQuotesLongName: the name fits into a string of the protocol, but the message that quotes it does not.
func TestErrorQuotesLongName(t *testing.T) {
	client, _ := activeListener(t)
	q := kmsg.NewPtrUpdateFeaturesRequest()
	q.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{
		{Feature: strings.Repeat("x", 32_760), MaxVersionLevel: 1, UpgradeType: 1},
	}
	direct, err := client.Do(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	envelope, err := client.Do(t.Context(), inEnvelope(q))
	if err != nil {
		t.Fatal(err)
	}
	forwarded, _, err := wire.DecodeResponse(q, envelope.(*kmsg.EnvelopeResponse).ResponseData)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range []kmsg.Response{direct, forwarded} {
		code, message := errorcode.TopLevel(r)
		if code != kerr.InvalidUpdateVersion.Code || len(*message) != 32_767 {
			t.Errorf("%s, with a message of %d bytes", errorcode.Name(code), len(*message))
		}
	}
}
