package wire

import (
	"encoding/binary"
	"errors"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// lastWord is a SASL session that is done after one challenge. GSSAPI then has a last token, and the others have none.
type lastWord []byte

func (w lastWord) Challenge([]byte) (done bool, token []byte, err error) { return true, w, nil }

// The peer accepts the first token, and rejects a second one.
func TestLastTokenIsSent(t *testing.T) {
	for _, last := range []lastWord{nil, lastWord("last")} {
		client, peer := net.Pipe()
		go func() {
			for _, code := range []int16{0, kerr.SaslAuthenticationFailed.Code} {
				if _, err := ReadFrame(peer, MaxFrame, nil); err != nil {
					return
				}
				const headerBytes = 5 // the correlation id 0, and no tagged fields
				frame := (&kmsg.SASLAuthenticateResponse{Version: 2, ErrorCode: code}).AppendTo(make([]byte, headerBytes))
				peer.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...))
			}
		}()
		_, err := exchangeTokens(client, last, []byte("first"), Self{})
		client.Close()
		if rejected := errors.As(err, new(*AuthError)); rejected != (last != nil) || rejected != (err != nil) {
			t.Errorf("with the last token %q: %v", last, err)
		}
	}
}
