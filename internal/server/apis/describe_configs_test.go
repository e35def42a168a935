package apis

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/testing/tier"
)

// TestDescribeConfigs compares with what Kafka's controller says. See testdata/DescribeConfigs.java.
func TestDescribeConfigs(t *testing.T) {
	f, err := os.Open("testdata/describe_configs.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var c struct {
			Type     int8
			Name     string
			File     map[string]string
			Metadata [][4]any
			Code     int16
			Message  string
			Configs  []string
		}
		if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
			t.Fatal(err)
		}
		image := metadata.NewImage()
		topic := &record.Topic{Name: "t"}
		replay := func(r record.Record) {
			if err := image.Replay(r, image.Offset+1); err != nil {
				t.Fatal(err)
			}
		}
		replay(topic)
		for _, m := range c.Metadata {
			r := &record.Config{
				ResourceType: int8(m[0].(float64)), ResourceName: m[1].(string), Name: m[2].(string),
				Value: new(m[3].(string)),
			}
			replay(r)
		}
		q := kmsg.NewPtrDescribeConfigsRequest()
		q.Version, q.IncludeSynonyms = 4, true
		q.Resources = []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceType(c.Type), ResourceName: c.Name},
		}
		response := describeConfigs(unrestricted(image), load(t, c.File), RootLogger{}, q)
		got := response.(*kmsg.DescribeConfigsResponse).Resources[0]
		if got.ErrorCode != c.Code || *got.ErrorMessage != c.Message {
			t.Errorf("%d %q: %d %s, want %d %s", c.Type, c.Name, got.ErrorCode, *got.ErrorMessage, c.Code, c.Message)
		}
		var texts []string
		for _, e := range got.Configs {
			texts = append(texts, show(&e))
		}
		for _, text := range texts {
			if !slices.Contains(c.Configs, text) {
				t.Errorf("%d %q %v: only we have   %s", c.Type, c.Name, c.Metadata, text)
			}
		}
		for _, text := range c.Configs {
			if !slices.Contains(texts, text) {
				t.Errorf("%d %q %v: only Kafka has %s", c.Type, c.Name, c.Metadata, text)
			}
		}
	}
}

// TestDescribeTooMuch: the response to a short request could fill the memory.
func TestDescribeTooMuch(t *testing.T) {
	tier.Long(t)
	file := load(t, map[string]string{"process.roles": "controller", "node.id": "1", "log.dirs": "/d",
		"controller.listener.names": "C", "listeners": "C://:1", "controller.quorum.voters": "1@h:1"})
	q := kmsg.NewPtrDescribeConfigsRequest()
	for range 100_000 {
		q.Resources = append(q.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: 32, ResourceName: "g"})
	}
	from := unrestricted(metadata.NewImage())
	if got := errorcode.Of(describeConfigs(from, file, RootLogger{}, q)); got != kerr.PolicyViolation.Code {
		t.Error(errorcode.Name(got))
	}
	q.Resources = q.Resources[:1000]
	if got := errorcode.Of(describeConfigs(from, file, RootLogger{}, q)); got != 0 {
		t.Error(errorcode.Name(got))
	}
}

// unrestricted is a client of a node without an authorizer.
func unrestricted(image *metadata.Image) client { return client{Cluster: Cluster{Image: image}} }

func load(t *testing.T, settings map[string]string) *config.Config {
	var text []byte
	for name, value := range settings {
		text = fmt.Appendf(text, "%s=%s\n", name, value)
	}
	file := filepath.Join(t.TempDir(), "server.properties")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := config.Load(file, nil)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// show writes a configuration as DescribeConfigs.java does.
func show(e *kmsg.DescribeConfigsResponseResourceConfig) string {
	value := func(s *string) string {
		if s == nil {
			return "null"
		}
		return *s
	}
	text := fmt.Sprintf("%s=%s from %d, type %d", e.Name, value(e.Value), e.Source, e.ConfigType)
	if e.ReadOnly {
		text += ", read-only"
	}
	if e.IsSensitive {
		text += ", secret"
	}
	for _, s := range e.ConfigSynonyms {
		text += fmt.Sprintf("; %s=%s from %d", s.Name, value(s.Value), s.Source)
	}
	return text
}
