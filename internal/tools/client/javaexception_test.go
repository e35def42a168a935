package client

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/tools/remote"
)

// TestExceptionNames compares the names with Kafka's classes for the error codes.
func TestExceptionNames(t *testing.T) {
	b, err := os.ReadFile("testdata/recorded/exceptions.txt")
	if err != nil {
		t.Fatal(err)
	}
	codes := 0
	for line := range strings.Lines(string(b)) {
		var code int16
		var want string
		if _, err := fmt.Sscan(line, &code, &want); err != nil {
			t.Fatal(line, err)
		}
		codes++
		if got := ExceptionName(fmt.Errorf("wrapped: %w", remote.Refuse(kmsg.Metadata, code, nil))); got != want {
			t.Errorf("code %d: %s, Kafka has %s", code, got, want)
		}
	}
	if codes != 137 {
		t.Errorf("%d codes", codes)
	}
	if got := ExceptionName(context.DeadlineExceeded) + ExceptionName(errors.New("x")); got != "TimeoutException" {
		t.Error(got)
	}
}
