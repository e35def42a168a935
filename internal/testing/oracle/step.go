package oracle

import (
	"bytes"
	"compress/gzip"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
)

// Cluster is what a controller begins with.
type Cluster struct {
	Properties []string // lines of server.properties
	Bootstrap  [][]byte // the records of the zero checkpoint
}

// Step is an input of an active controller, with the response and records of Kafka's controller. The recordings
// store it with gob, so its fields must keep their names.
type Step struct {
	Cluster  *Cluster // not nil: another cluster begins here
	Failover bool     // another controller becomes the active one
	Now      raft.Millis
	Silent   int32  // a broker that our controller has just fenced because its session has ended; 0: none
	User     string // the sender of the request
	Key      int16  // of the request; -1: only time has passed
	Version  int16
	Request  []byte // without its header, like Response

	Response []byte
	Records  [][]byte // values, as the log has them
}

// Ask returns the step of a request.
func Ask(now raft.Millis, user string, q kmsg.Request) Step {
	return Step{Now: now, User: user, Key: q.Key(), Version: q.GetVersion(), Request: q.AppendTo(nil)}
}

// Message decodes the request. If only time has passed, there is none.
func (s *Step) Message() (kmsg.Request, error) {
	if s.Key < 0 {
		return nil, errors.New("no request")
	}
	q := kmsg.RequestForKey(s.Key)
	q.SetVersion(s.Version)
	if err := q.ReadFrom(s.Request); err != nil {
		return nil, fmt.Errorf("%T: %w", q, err)
	}
	return q, nil
}

// WriteSteps writes a recording.
func WriteSteps(file string, steps []Step) error {
	var b bytes.Buffer
	z, err := gzip.NewWriterLevel(&b, gzip.BestCompression)
	if err != nil {
		return err
	}
	encoder := gob.NewEncoder(z)
	for _, s := range steps {
		if err := encoder.Encode(s); err != nil {
			return err
		}
	}
	if err := z.Close(); err != nil {
		return err
	}
	return os.WriteFile(file, b.Bytes(), 0o666)
}

// ReadSteps reads a recording.
func ReadSteps(file string) ([]Step, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	var steps []Step
	for decoder := gob.NewDecoder(z); ; {
		var s Step
		if err := decoder.Decode(&s); errors.Is(err, io.EOF) {
			return steps, nil
		} else if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		steps = append(steps, s)
	}
}
