package oracle

import (
	"encoding/json"
	"reflect"
	"regexp"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var refusal = regexp.MustCompile(`Request (Request\([^"]* )?needs \w+ permission\.`)

// Same reports whether two responses say the same. In Kafka, the items of a response may have the order of a hash map,
// or are shuffled, and it is left to chance which broker clients are to ask for the controller. Who may
// not send a request is told by Kafka what Java makes of it, or only the error.
func Same(a, b kmsg.Response) bool {
	var both [2]any
	for i, r := range []kmsg.Response{a, b} {
		text, err := json.Marshal(r)
		if err == nil {
			text = refusal.ReplaceAll(text, []byte("Cluster authorization failed."))
			err = json.Unmarshal(text, &both[i])
		}
		if err != nil {
			return false
		}
		if fields, ok := both[i].(map[string]any); ok {
			if id, ok := fields["ControllerID"].(float64); ok && id >= 0 {
				delete(fields, "ControllerID")
			}
		}
	}
	return reflect.DeepEqual(arrange(both[0]), arrange(both[1]))
}
