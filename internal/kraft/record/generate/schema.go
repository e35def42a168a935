package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Message is the schema of one record.
type Message struct {
	Key    int16  // apiKey of a metadata record, type of a control record
	Name   string // Kafka's name of the schema
	Latest int16  // newest known version; all versions from 0 on are known
	Type   string // of a control record: its name in Kafka's dumps
	Doc    string // continues a sentence that begins with the name of the Go type
	Fields []Field
}

// Field is one field of a message or of a struct in it.
type Field struct {
	Name     string
	Type     Type
	Since    int16 // first version that has the field
	Tag      Tag   // of a tagged field, else 0
	Nullable bool
	Default  int64 // of numbers and booleans; strings, bytes and arrays are empty by default
	Null     bool  // the default is null
	Doc      string

	Struct string // of Struct and Structs: the name of the Go type
	Fields []Field
}

// Type is the type of a field, by its Go type.
type Type string

const (
	Bool    Type = "bool"
	Int8    Type = "int8"
	Int16   Type = "int16"
	Uint16  Type = "uint16"
	Int32   Type = "int32"
	Int64   Type = "int64"
	Float64 Type = "float64"
	UUID    Type = "uuid.UUID"
	String  Type = "string"
	Bytes   Type = "[]byte"
	Struct  Type = "struct"
	Int32s  Type = "[]int32"
	UUIDs   Type = "[]uuid.UUID"
	Strings Type = "[]string"
	Structs Type = "[]struct"
)

// Tag is the number of a tagged field plus one. Zero means a regular field.
type Tag uint8

// tag is the Tag of number n.
func tag(n uint8) Tag { return Tag(n + 1) }

var goSpelling = strings.NewReplacer("Id", "ID", "Isr", "ISR", "Elr", "ELR", "EndPoints", "Endpoints")

func (m Message) control() bool { return m.Type != "" }

func (m Message) goName() string {
	if m.control() {
		return m.Type
	}
	return goSpelling.Replace(strings.TrimSuffix(m.Name, "Record"))
}

// dumpName turns FeatureLevelRecord into FEATURE_LEVEL_RECORD.
func (m Message) dumpName() string {
	if m.control() {
		return m.Type
	}
	return strings.ToUpper(regexp.MustCompile(`\B[A-Z]`).ReplaceAllString(m.Name, "_$0"))
}

func (f Field) goName() string { return goSpelling.Replace(f.Name) }

func (f Field) goType() string {
	if f.Type == String && f.Nullable {
		return "*string"
	}
	return strings.Replace(string(f.Type), "struct", f.Struct, 1)
}

// goDefault returns the default of a number or a boolean.
func (f Field) goDefault() string {
	if f.Type == Bool {
		return fmt.Sprint(f.Default != 0)
	}
	return fmt.Sprint(f.Default)
}

// changed returns the condition under which the field of r differs from its default.
func (f Field) changed() string {
	switch v := "r." + f.goName(); {
	case f.Null:
		return v + " != nil"
	case f.Type == Bool && f.Default == 0:
		return v
	case f.Type == UUID:
		return v + " != uuid.Nil"
	case f.Type == String || strings.HasPrefix(string(f.Type), "[]"):
		return "len(" + v + ") > 0"
	default:
		return v + " != " + f.goDefault()
	}
}

// element returns the field that an element of the array is.
func (f Field) element() Field {
	return Field{Name: f.Name, Type: f.Type[len("[]"):], Struct: f.Struct, Fields: f.Fields}
}

// minSize returns the fewest bytes that the field takes.
func (f Field) minSize() int {
	n := max(1, map[Type]int{Int16: 2, Uint16: 2, Int32: 4, Int64: 8, Float64: 8, UUID: 16}[f.Type])
	for _, g := range f.Fields {
		if f.Type == Struct && g.Since == 0 && g.Tag == 0 {
			n += g.minSize()
		}
	}
	return n
}

// byTag returns the regular fields, and the tagged ones in the order of their numbers.
func byTag(fields []Field) (regular, tagged []Field) {
	for _, f := range fields {
		if f.Tag == 0 {
			regular = append(regular, f)
		} else {
			tagged = append(tagged, f)
		}
	}
	slices.SortFunc(tagged, func(a, b Field) int { return int(a.Tag) - int(b.Tag) })
	return regular, tagged
}
