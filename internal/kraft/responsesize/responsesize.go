// Package responsesize limits the bytes of a response. A short request can name a long stored text many times, so the
// limit on requests does not bound their responses.
//
// A handler whose response can repeat stored data counts each item when it adds it, and stops at the limit. So the
// items that it has built stay small, and it has committed nothing. A response that lists each entity of the metadata
// at most once has no limit: it grows with the cluster, and a client could not ask for it in parts.
//
// Unlike Kafka, which has no such limit.
package responsesize

import (
	"fmt"
	"reflect"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
)

// MaxBytes is above real use: the 500,000 configurations that a response can have take about 40 MiB with their
// synonyms. It is below wire.MaxFrame by more than the error of a count, so a kstorage broker can pass the response on.
const MaxBytes = 80 << 20

// LargeBytes is the size above which a response needs the turn of wire.Builder.
const LargeBytes = 64 << 10

// TooLarge is the error message of a refused request.
var TooLarge = fmt.Sprintf("The response would exceed %d MiB. Split the request into smaller ones.", MaxBytes>>20)

// Counter adds up the items of one response. Its zero value is ready to use.
type Counter struct {
	bytes int
}

// Add counts a part of a kmsg response, with all that it contains. A pointer saves a copy.
func (c *Counter) Add(item any) { c.bytes += sizeOf(reflect.ValueOf(item)) }

// Bytes returns the count.
func (c *Counter) Bytes() int { return c.bytes }

// Large reports whether the response is above LargeBytes.
func (c *Counter) Large() bool { return c.bytes > LargeBytes }

// Exceeded reports whether the handler must stop, and respond with Refuse.
func (c *Counter) Exceeded() bool { return c.bytes > MaxBytes }

// Refuse returns the response to a request whose result would be too large.
func Refuse(q kmsg.Request) kmsg.Response {
	refusal := errorcode.Response(q, kerr.PolicyViolation.Code, TooLarge)
	if sizeOf(reflect.ValueOf(refusal)) > MaxBytes { // each of millions of items has the message
		return errorcode.Response(q, kerr.PolicyViolation.Code, "")
	}
	return refusal
}

// Buffer returns an empty buffer with room for the frame of r. A buffer that grows by appending would leave four times
// its size as garbage.
func Buffer(r kmsg.Response) []byte {
	size := sizeOf(reflect.ValueOf(r))
	const headerBytes = 16
	return make([]byte, 0, headerBytes+size+size/32) // the count is not exact
}

// lengthBytes is the size of the length before a string or a list. It is between 1 and 4, by version and length.
const lengthBytes = 2

// sizeOf returns about how many bytes v takes on the wire, in a version that has all its fields. It copies nothing.
func sizeOf(v reflect.Value) (bytes int) {
	switch v.Kind() {
	case reflect.String:
		return lengthBytes + v.Len()
	case reflect.Pointer:
		if v.IsNil() {
			return lengthBytes
		}
		return sizeOf(v.Elem())
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return lengthBytes + v.Len()
		}
		for i := range v.Len() {
			bytes += sizeOf(v.Index(i))
		}
		return lengthBytes + bytes
	case reflect.Struct:
		for i := range v.NumField() {
			bytes += sizeOf(v.Field(i))
		}
		return bytes
	case reflect.Map: // the unknown tagged fields, of which the counted responses have none
		return 1
	default: // a number, a boolean or a UUID
		return int(v.Type().Size())
	}
}
