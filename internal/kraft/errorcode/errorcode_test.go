package errorcode_test

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/wire"
)

// TestNotController compares error responses with those of a Kafka follower, in all APIs that only the active
// controller serves.
func TestNotController(t *testing.T) {
	const notController = 41
	messages := []string{
		"The active controller appears to be node 1.", "This is not the correct controller for this cluster.",
	}
	recorded, err := os.ReadFile("testdata/not_controller.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(recorded)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		var key, version int16
		var request, response []byte
		if _, err := fmt.Sscanf(line, "%d %d %x %x", &key, &version, &request, &response); err != nil {
			t.Fatalf("%v in %q", err, line)
		}
		t.Run(fmt.Sprintf("%s v%d", kmsg.NameForKey(key), version), func(t *testing.T) {
			h, q, err := wire.DecodeRequest(request)
			if err != nil {
				t.Fatal(err)
			}
			message := messages[0]
			if bytes.Contains(response, []byte(messages[1])) {
				message = messages[1]
			}
			refusal := errorcode.Response(q, notController, message)
			if got := wire.AppendResponse(nil, refusal, h.CorrelationID)[4:]; !bytes.Equal(got, response) {
				t.Errorf("%q\nwant %q", got, response)
			}
			if code := errorcode.Of(refusal); code != notController {
				t.Errorf("error code %d", code)
			}
		})
	}
}

func TestName(t *testing.T) {
	for code, want := range map[int16]string{
		-1: "UNKNOWN_SERVER_ERROR", 0: "NONE", 6: "NOT_LEADER_OR_FOLLOWER", 41: "NOT_CONTROLLER",
		104: "INCONSISTENT_CLUSTER_ID", 136: "CONTROLLER_ID_NOT_REGISTERED",
		-2: "error -2", 137: "error 137", 9999: "error 9999",
	} {
		if got := errorcode.Name(code); got != want {
			t.Errorf("error %d: %s, want %s", code, got, want)
		}
	}
}

func TestOf(t *testing.T) {
	// The items of this response stand before its own error code.
	metadata := func(top, first, second int16) kmsg.Response {
		return &kmsg.MetadataResponse{ErrorCode: top, Topics: []kmsg.MetadataResponseTopic{
			{Partitions: []kmsg.MetadataResponseTopicPartition{{ErrorCode: first}}}, {ErrorCode: second},
		}}
	}
	for name, c := range map[string]struct {
		response      kmsg.Response
		code          int16
		notController bool
	}{
		"no error":                 {metadata(0, 0, 0), 0, false},
		"the top goes first":       {metadata(3, 41, 5), 3, false},
		"nested in the first item": {metadata(0, 41, 5), 41, true},
		"only in a later item":     {metadata(0, 0, 41), 41, false},
	} {
		code, notController := errorcode.Of(c.response), errorcode.IsNotController(c.response)
		if code != c.code || notController != c.notController {
			t.Errorf("%s: code %d, not the controller: %v", name, code, notController)
		}
	}
	for key := range int16(kmsg.MaxKey + 1) {
		if r := kmsg.ResponseForKey(key); r != nil && errorcode.Of(r) != 0 {
			t.Errorf("an empty %T has error %d", r, errorcode.Of(r))
		}
	}
}
