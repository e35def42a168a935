package oracle

import (
	"encoding/json"
	"reflect"
	"regexp"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var refusal = regexp.MustCompile(`Request (Request\([^"]* )?needs \w+ permission\.`)

// Same reports whether two responses are equivalent. It ignores the order of items, which in Kafka is that of a hash
// map or random, and ControllerID, which is a random broker. It also ignores whether an authorization error quotes the
// request, as Kafka's sometimes does.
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
