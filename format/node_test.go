package format

import (
	"testing"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/testing/crashdisk"
)

// files has the content of files by their paths. A path that ends with a slash is a directory.
type files = map[string]string

type faults = crashdisk.Faults

const (
	zeroFile = metadataLog + checkpoint.ZeroName
	listLog  = "ReadDir /d1/" + checkpoint.MetadataDir
)

// node is a standalone controller with /d1, /d2 and the stored cluster id, which is formatted with IgnoreFormatted.
type node struct {
	first  func(*Options) // changes the options of an earlier run; nil if there was no such run
	files  files          // written after that run
	faults faults
	change func(*Options) // changes the options of this run; may be nil
}

func (n node) plan(t *testing.T) (*Plan, error) {
	t.Helper()
	o := standaloneOptions("/d1", "/d2")
	o.ClusterID = ptr(storedID)
	o.IgnoreFormatted = true
	d := crashdisk.New()
	if n.first != nil {
		first := o
		n.first(&first)
		if err := formatOn(d, first); err != nil {
			t.Fatal(err)
		}
	}
	for name, content := range n.files {
		d.Remove(name) // an existing checkpoint is read-only
		put(t, d, name, content)
	}
	if n.change != nil {
		n.change(&o)
	}
	return newPlan(o, crashdisk.WithFaults(d, n.faults))
}

func (n node) mustPlan(t *testing.T) *Plan {
	t.Helper()
	p, err := n.plan(t)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// all joins changes of the options.
func all(changes ...func(*Options)) func(*Options) {
	return func(o *Options) {
		for _, change := range changes {
			change(o)
		}
	}
}

func defaults(*Options) {}

func withoutID(o *Options) { o.ClusterID = nil }

func rewriting(o *Options) { o.Rewrite = true }

func withUser(o *Options) {
	o.Scram = []ScramArgument{NewScramArgument(`SCRAM-SHA-256=[name=alice,salt="c2FsdA==",saltedpassword="c2FsdA=="]`)}
}

func asBroker(o *Options) {
	o.Controller = false
	o.Standalone = false
}

func joining(o *Options) {
	o.Standalone = false
	o.NoInitialControllers = true
}

func withVoters(list string) func(*Options) {
	return func(o *Options) {
		o.Standalone = false
		o.InitialControllers = &list
	}
}

func forServer(version string) func(*Options) {
	return func(o *Options) { o.Server = release(version) }
}

func atLevel(v features.MetadataVersion) func(*Options) {
	return func(o *Options) { o.Release = v }
}

func withFeature(name string, level int16) func(*Options) {
	return func(o *Options) { o.Features = []features.Level{{Name: name, Level: level}} }
}

func expecting(k KafkaExpectation) func(*Options) {
	return func(o *Options) { o.Kafka = k }
}

func accepted(err error) bool { return err == nil }

// verdicts has nodes by the reason for which New accepts or refuses them.
type verdicts map[string]struct {
	want func(error) bool
	node node
}

func (v verdicts) check(t *testing.T) {
	for reason, c := range v {
		t.Run(reason, func(t *testing.T) {
			if _, err := c.node.plan(t); !c.want(err) {
				t.Errorf("got %v", err)
			}
		})
	}
}
