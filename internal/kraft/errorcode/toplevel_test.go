package errorcode

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestEmptyResponseHasNoTopLevelError(t *testing.T) {
	for key := range int16(kmsg.MaxKey + 1) {
		if r := kmsg.ResponseForKey(key); r != nil {
			if code, message := TopLevel(r); code != 0 || message != nil {
				t.Errorf("%T: code %d, message %v", r, code, message)
			}
		}
	}
}
