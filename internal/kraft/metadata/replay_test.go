package metadata

import (
	"reflect"
	"testing"

	"github.com/google/uuid"
	"pgregory.net/rapid"
)

// TestImageKeepsNoArrays overwrites the arrays of each replayed record, as a Decoder or a reader's buffer may.
func TestImageKeepsNoArrays(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := &generator{t: t, epochs: map[int32]int64{}, topics: map[uuid.UUID][]int32{}, acls: map[uuid.UUID]bool{}}
		image := NewImage()
		if err := image.Replay(version(33), 0); err != nil {
			t.Fatal(err)
		}
		for range 20 {
			for _, r := range g.records() {
				if err := image.Replay(r, image.Offset+1); err != nil {
					t.Fatal(err)
				}
				before := contents(t, image)
				for _, field := range reflect.ValueOf(r).Elem().Fields() {
					if field.Kind() == reflect.Slice {
						field.Clear()
					}
				}
				if contents(t, image) != before {
					t.Fatalf("the image shares an array with a %s", r.Message().Name)
				}
			}
		}
	})
}
