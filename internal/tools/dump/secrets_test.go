package dump

import (
	"strings"
	"testing"

	"kstorage/internal/config"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

func TestHiddenSecrets(t *testing.T) {
	secret := []byte("s3cret")
	setting := func(kind int8, name string, value *string) []byte {
		return snapshot.Encode(&record.Config{ResourceType: kind, Name: name, Value: value})
	}
	for name, c := range map[string]struct {
		value      []byte
		text, json string // json is "" if it is as text
	}{
		"password":          {setting(config.OfServer, "ssl.key.password", new("s3cret")), `"value":"[hidden]"`, ""},
		"setting of plugin": {setting(config.OfTopic, "plugin.key", new("s3cret")), `"value":"[hidden]"`, ""},
		"deleted password":  {setting(config.OfServer, "ssl.key.password", nil), `"value":null`, ""},
		"known setting":     {setting(config.OfTopic, "retention.ms", new("5")), `"value":"5"`, ""},
		"token":             {snapshot.Encode(&record.DelegationToken{TokenID: "s3cret"}), `"tokenId":"[hidden]"`, ""},
		"removed token":     {snapshot.Encode(&record.RemoveDelegationToken{TokenID: "s3cret"}), `"tokenId":"[hidden]"`, ""},
		"credential": {
			snapshot.Encode(&record.UserScramCredential{Name: "a", Salt: secret, StoredKey: secret, ServerKey: secret}),
			`{"name":"a","mechanism":0,"salt":"[hidden]","storedKey":"[hidden]","serverKey":"[hidden]","iterations":0}`, "",
		},
		"unknown record": {append([]byte{1, 99, 0}, secret...), "): [hidden]\n", `"value":"[hidden]"}`},
	} {
		for _, isJSON := range []bool{false, true} {
			want := c.text
			if isJSON && c.json != "" {
				want = c.json
			}
			out, _ := dumped(batch(5, 1, c.value), "00000000000000000005.log", Options{JSON: isJSON})
			if !strings.Contains(out, want) || strings.Contains(out, "s3cret") {
				t.Errorf("%s: want %s in\n%s", name, want, out)
			}
		}
	}
}
