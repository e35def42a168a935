package oracle

import (
	"reflect"
	"testing"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/security"
)

// TestInvalidUTF8 makes one string at a time invalid in ordinary requests. None may reach a record.
func TestInvalidUTF8(t *testing.T) {
	for seed := range uint64(10) {
		n := newArbitraryCluster(t, seed)
		for range 300 {
			var q kmsg.Request
			n.now, q = n.traffic.Next(n.random.Uint64(), n.now, n.c.Image())
			for i := range stringsIn(reflect.ValueOf(q)) {
				bad := kmsg.RequestForKey(q.Key())
				bad.SetVersion(q.GetVersion())
				if err := bad.ReadFrom(q.AppendTo(nil)); err != nil {
					t.Fatal(err)
				}
				if fields := stringsIn(reflect.ValueOf(bad)); i < len(fields) { // its version may lack some
					fields[i].SetString(fields[i].String() + "\xfc")
					n.apis.Handle(t.Context(), from(security.Anonymous.Name, bad))
				}
			}
			n.apis.Handle(t.Context(), from(security.Anonymous.Name, q))
		}
	}
}

func stringsIn(v reflect.Value) (list []reflect.Value) {
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.String:
		return []reflect.Value{v}
	case reflect.Slice:
		for i := range v.Len() {
			list = append(list, stringsIn(v.Index(i))...)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			list = append(list, stringsIn(v.Field(i))...)
		}
	}
	return list
}

func requireUTF8(t *testing.T, path string, v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		if !utf8.ValidString(v.String()) {
			t.Errorf("%s is not UTF-8", path)
		}
	case reflect.Pointer:
		requireUTF8(t, path, v.Elem())
	case reflect.Slice:
		for _, element := range v.Seq2() {
			requireUTF8(t, path, element)
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			requireUTF8(t, path+"."+field.Name, value)
		}
	}
}
