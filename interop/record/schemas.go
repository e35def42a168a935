//go:build interop

package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

const schemaData = "internal/kraft/record/testdata"

// schema has the facts of a record's definition: what each version puts on the wire.
type schema struct {
	APIKey  *int16   `json:"apiKey,omitempty"`
	Name    string   `json:"name"`
	Enum    string   `json:"enum,omitempty"`
	Layouts []layout `json:"schemas"`
}

// layout describes consecutive versions with the same fields.
type layout struct {
	Versions []int       `json:"versions"`
	Flexible bool        `json:"flexible"`
	Fields   []wireField `json:"fields"`
}

type wireField struct {
	Name     string      `json:"name"`
	Type     string      `json:"type"`
	Element  string      `json:"elem,omitempty"`
	Tag      json.Number `json:"tag,omitempty"`
	Nullable bool        `json:"nullable,omitempty"`
	Default  any         `json:"default"` // "" for an empty text, array or struct, and for the zero id
	Fields   []wireField `json:"fields,omitempty"`
}

// recordSchemas records the schemas of the records, and then an encoding of each.
func recordSchemas(k *kafka) error {
	var types struct {
		Metadata map[int16]string
		Control  json.RawMessage
	}
	if err := k.table("records", &types); err != nil {
		return err
	}
	metadata, control, err := k.records()
	if err != nil {
		return err
	}
	slices.SortFunc(metadata, func(a, b message) int { return cmp.Compare(a.APIKey, b.APIKey) })
	var records, messages []schema
	for _, m := range metadata {
		records = append(records, schema{&m.APIKey, m.Name, types.Metadata[m.APIKey], m.layouts()})
	}
	for _, m := range control {
		messages = append(messages, schema{Name: m.Name, Layouts: m.layouts()})
	}
	return errors.Join(
		writeJSON(schemaData+"/metadata-records.json", map[string]any{"kafka": k.version, "records": records}),
		writeJSON(schemaData+"/control-records.json",
			map[string]any{"kafka": k.version, "controlRecordTypes": types.Control, "messages": messages}),
		k.runSource(schemaData, "Records.java", ".", "records.tsv"),
	)
}

func (m message) layouts() []layout {
	var all []layout
	for v := m.ValidVersions.first; v < m.ValidVersions.end; v++ {
		l := layout{[]int{v}, m.FlexibleVersions.has(v), m.wireFields(m.Fields, v)}
		last := len(all) - 1
		if last >= 0 && all[last].Flexible == l.Flexible && reflect.DeepEqual(all[last].Fields, l.Fields) {
			all[last].Versions = append(all[last].Versions, v)
		} else {
			all = append(all, l)
		}
	}
	return all
}

// wireFields returns the fields of a version. Tagged fields come last, in the order of their tags.
func (m message) wireFields(fields []field, version int) []wireField {
	all := []wireField{}
	for _, f := range fields {
		if !f.Versions.has(version) {
			continue
		}
		w := wireField{Name: f.Name, Nullable: f.NullableVersions.has(version), Default: f.defaultValue(),
			Fields: m.wireFields(m.members(f), version)}
		w.Type = wireType(f.Type, w.Nullable)
		if element, isArray := strings.CutPrefix(f.Type, "[]"); isArray {
			w.Element = wireType(element, false)
		}
		if f.TaggedVersions.has(version) {
			w.Tag = f.Tag
		}
		all = append(all, w)
	}
	slices.SortStableFunc(all, func(a, b wireField) int {
		return cmp.Or(cmp.Compare(len(a.Tag), len(b.Tag)), cmp.Compare(a.Tag, b.Tag))
	})
	return all
}

func wireType(name string, nullable bool) string {
	switch {
	case strings.HasPrefix(name, "[]"):
		return "compact_array"
	case name == "string" && nullable:
		return "compact_nullable_string"
	case name == "string" || name == "bytes":
		return "compact_" + name
	case name == "bool":
		return "boolean"
	case name != strings.ToLower(name):
		return "struct"
	}
	return name
}

// defaultValue gives the default its type. The definitions have most numbers and booleans in quotes.
func (f field) defaultValue() any {
	text := fmt.Sprint(cmp.Or(f.Default, ""))
	switch f.Type {
	case "bool":
		return text == "true"
	case "int8", "int16", "uint16", "int32", "uint32", "int64", "float64":
		if n, err := strconv.ParseInt(cmp.Or(text, "0"), 0, 64); err == nil {
			return n
		}
		return json.Number(text)
	}
	if text == "null" {
		return nil
	}
	return text
}
