package dump

import (
	"strings"

	"kstorage/internal/config"
	"kstorage/internal/kraft/record"
)

// hidden stands in the place of a secret. It is not base64, so a script cannot take it for a key.
const hidden = "[hidden]"

// shownConfig returns the value of a configuration, unless it is a secret.
func shownConfig(kind int8, name, value string) string {
	if config.Sensitive(kind, name) {
		return hidden
	}
	return value
}

var markEmptyKeys = strings.NewReplacer(
	`"salt":""`, `"salt":"`+hidden+`"`,
	`"storedKey":""`, `"storedKey":"`+hidden+`"`,
	`"serverKey":""`, `"serverKey":"`+hidden+`"`,
)

// appendWithoutSecrets appends r in a form of package record. It overwrites the secrets in r.
func appendWithoutSecrets(dst []byte, r record.Record, form func([]byte, record.Record) []byte) []byte {
	switch r := r.(type) {
	case *record.Config:
		if r.Value != nil { // null deletes the configuration
			r.Value = new(shownConfig(r.ResourceType, r.Name, *r.Value))
		}
	case *record.DelegationToken: // its password is derived from the id
		r.TokenID = hidden
	case *record.RemoveDelegationToken:
		r.TokenID = hidden
	case *record.UserScramCredential:
		// These fields are printed as base64, so they get their mark in the text.
		r.Salt, r.StoredKey, r.ServerKey = nil, nil, nil
		return append(dst, markEmptyKeys.Replace(string(form(nil, r)))...)
	}
	return form(dst, r)
}
