package metadata

import (
	"reflect"
	"testing"

	"github.com/google/uuid"
)

// The test also fails for a new field of Partition that a row lacks.
func TestRowKeepsEachField(t *testing.T) {
	samples := map[reflect.Type]any{}
	for _, sample := range []any{int32(7), true, BrokersOf(7), DirectoriesOf(uuid.UUID{7})} {
		samples[reflect.TypeOf(sample)] = sample
	}
	var got Partition // reused, as in a scan
	for field := range reflect.TypeFor[Partition]().Fields() {
		var want Partition
		reflect.ValueOf(&want).Elem().FieldByIndex(field.Index).Set(reflect.ValueOf(samples[field.Type]))
		stored := pack(&want)
		stored.unpack(&got)
		if got != want {
			t.Errorf("%s: %+v, want %+v", field.Name, got, want)
		}
	}
}
