package rendezvous

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// messageTag is the tagged field of Fetch that has a Message as JSON. Kafka numbers its fields from 0.
const messageTag = 0x6b73

// Message is what initial voters exchange. Requests have no settings. A tool sends the zero Message, which changes
// nothing in a Machine.
type Message struct {
	Status
	Settings Settings `json:"settings,omitempty"`
	Offer    string   `json:"offer,omitempty"` // the sender's own release of Kafka, if it also takes another
}

// Attach adds the message to the tagged fields of a Fetch request or response.
func (m Message) Attach(tags *kmsg.Tags) {
	text, _ := json.Marshal(m) // it has only strings, numbers and ids
	tags.Set(messageTag, text)
}

// FindMessage returns the message in the tagged fields of a Fetch request or response.
func FindMessage(tags *kmsg.Tags) (m Message, found bool) {
	tags.Each(func(tag uint32, value []byte) {
		if tag == messageTag {
			found = json.Unmarshal(value, &m) == nil
		}
	})
	return m, found
}
