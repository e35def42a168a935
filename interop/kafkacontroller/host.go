// Package kafkacontroller runs the active controller of Apache Kafka in a JVM: java/ControllerHost.java.
package kafkacontroller

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/oracle"
	"kstorage/interop/kafkajars"
)

// Host is the JVM. It has one controller at a time.
type Host struct {
	version string // of Kafka
	classes string // a temporary directory
	jvm     *cluster.Process
	to      io.WriteCloser
	from    *bufio.Reader
}

// Start starts a JVM. interop is the path of the directory with pom.xml.
func Start(interop string) (*Host, error) {
	version, jars, err := kafkajars.Get(filepath.Join(interop, "pom.xml"))
	if err != nil {
		return nil, err
	}
	source := filepath.Join(interop, "java")
	jvm, err := kafkajars.NewJVM(jars, filepath.Join(source, "log4j2.properties"))
	if err != nil {
		return nil, err
	}
	classes, err := os.MkdirTemp("", "kafkacontroller-")
	if err != nil {
		return nil, err
	}
	err = jvm.Compile(classes,
		filepath.Join(source, "ControllerHost.java"), filepath.Join(source, "org/apache/kafka/controller/Sessions.java"))
	if err != nil {
		os.RemoveAll(classes)
		return nil, err
	}
	h := &Host{version: version, classes: classes}
	cmd := jvm.WithClasses(classes).Command("off", "ControllerHost")
	from, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if h.to, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	h.from = bufio.NewReader(from)
	h.jvm, err = cluster.Start("ControllerHost", cmd)
	return h, err
}

// Close ends the JVM. It returns what the JVM had to say.
func (h *Host) Close() (log string) {
	h.to.Close()
	<-h.jvm.Done()
	os.RemoveAll(h.classes)
	return h.jvm.Tail()
}

// Do lets a step happen, and adds to it what the controller did.
func (h *Host) Do(s *oracle.Step) error {
	var b []byte
	number := binary.BigEndian.AppendUint32
	switch {
	case s.Cluster != nil:
		b = binary.BigEndian.AppendUint64([]byte{0}, uint64(s.Now))
		text := strings.Join(append(s.Cluster.Properties, "cluster.id="+oracle.ClusterID), "\n")
		b = append(number(b, uint32(len(text))), text...)
		b = number(b, uint32(len(s.Cluster.Bootstrap)))
		for _, r := range s.Cluster.Bootstrap {
			b = append(number(b, uint32(len(r))), r...)
		}
	case s.Failover:
		b = binary.BigEndian.AppendUint64([]byte{3}, uint64(s.Now))
	case s.Key < 0:
		b = number(binary.BigEndian.AppendUint64([]byte{1}, uint64(s.Now)), uint32(s.Silent))
	default:
		q, err := s.Message()
		if err != nil {
			return err
		}
		b = append(number([]byte{2}, uint32(len(s.User))), s.User...)
		b = append(b, kmsg.NewRequestFormatter().AppendRequest(nil, q, 0)...) // begins with its size
	}
	if _, err := h.to.Write(b); err != nil {
		return err
	}
	return h.read(s)
}

func (h *Host) read(s *oracle.Step) error {
	response, err := h.readBytes()
	if err != nil {
		return fmt.Errorf("the JVM has ended: %w", err)
	}
	if len(response) > 0 {
		s.Response = response[4:] // the correlation id
		if q := kmsg.RequestForKey(s.Key); flexible(q, s.Version) {
			s.Response = s.Response[1:] // no tagged fields
		}
	}
	var count uint32
	if err := binary.Read(h.from, binary.BigEndian, &count); err != nil {
		return err
	}
	s.Records = nil
	for range count {
		r, err := h.readBytes()
		if err != nil {
			return err
		}
		s.Records = append(s.Records, r)
	}
	return nil
}

func flexible(q kmsg.Request, version int16) bool {
	q.SetVersion(version)
	return q.IsFlexible()
}

func (h *Host) readBytes() ([]byte, error) {
	var size uint32
	if err := binary.Read(h.from, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	b := make([]byte, size)
	_, err := io.ReadFull(h.from, b)
	return b, err
}
