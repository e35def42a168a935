package errorcode

import (
	"math"
	"reflect"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Of returns the error code of a response: the one at the top, else the first one in an item, else 0.
func Of(r kmsg.Response) int16 { return find(r, math.MaxInt) }

// IsNotController reports whether a response is that of a node which is not the active controller. The consensus layer
// has a code of its own for this.
func IsNotController(r kmsg.Response) bool {
	code := find(r, 1) // such a node refuses all items
	return code == kerr.NotController.Code || code == kerr.NotLeaderForPartition.Code
}

// layouts caches the layout of each response type. Most responses are searched, and finding a field by name is slow.
var layouts sync.Map

// find returns the first error code of r. It searches at most the given number of items of each list.
func find(r kmsg.Response, items int) int16 {
	v := reflect.ValueOf(r).Elem()
	l, ok := layouts.Load(v.Type())
	if !ok {
		l, _ = layouts.LoadOrStore(v.Type(), layoutOf(v.Type()))
	}
	return l.(layout).find(v, items)
}

// layout lists the fields of a struct that are an error code or contain one. The struct's own code is the first.
type layout []field

type field struct {
	index int
	inner layout
}

func layoutOf(t reflect.Type) (l layout) {
	if t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return nil
	}
	for i := range t.NumField() {
		if f := t.Field(i); f.Name == "ErrorCode" {
			l = slices.Insert(l, 0, field{index: i})
		} else if inner := layoutOf(f.Type); inner != nil {
			l = append(l, field{i, inner})
		}
	}
	return l
}

func (l layout) find(v reflect.Value, items int) (code int16) {
	switch v.Kind() {
	case reflect.Slice:
		for i := 0; code == 0 && i < min(v.Len(), items); i++ {
			code = l.find(v.Index(i), items)
		}
	case reflect.Struct:
		for i := 0; code == 0 && i < len(l); i++ {
			code = l[i].inner.find(v.Field(l[i].index), items)
		}
	default:
		code = int16(v.Int())
	}
	return code
}
