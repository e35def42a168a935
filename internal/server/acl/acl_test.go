package acl_test

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/google/uuid"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/security"
	"kstorage/internal/server/acl"
	"kstorage/internal/testing/oracle"
)

// TestStandardAuthorizer compares decisions with those of StandardAuthorizer 4.4.0. TestAuthorizer in
// interop/kafkacontroller makes the recording, with -record.
func TestStandardAuthorizer(t *testing.T) {
	recording, err := os.ReadFile("testdata/decisions.tsv")
	if err != nil {
		t.Fatal(err)
	}
	var ours oracle.Authorizer
	questions := 0
	for i, line := range strings.Split(strings.TrimSpace(string(recording)), "\n") {
		got, err := ours.Execute(line)
		if err != nil {
			t.Fatalf("line %d: %s: %v", i+1, line, err)
		}
		if got != "" {
			questions++
		}
		if !strings.HasSuffix(line, got) {
			t.Errorf("line %d: %s: got %s", i+1, line, got)
		}
	}
	if questions < 4000 {
		t.Errorf("only %d questions", questions)
	}
}

func lookup(settings map[string]string) security.Lookup {
	return func(key string) (string, string, bool) {
		value, ok := settings[key]
		return value, "server.properties", ok
	}
}

func TestReadRules(t *testing.T) {
	const class = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	anyUser := security.Anonymous
	if r, err := acl.ReadRules(lookup(map[string]string{"super.users": "User:a"})); r != nil || err != nil {
		t.Errorf("without an authorizer: %v, %v", r, err)
	} else if !r.SuperUser(anyUser) {
		t.Error("without an authorizer, an operation is denied")
	}
	r, err := acl.ReadRules(lookup(map[string]string{
		"authorizer.class.name": class, "super.users": "User:CN=node 1,O=x ;; User:admin",
	}))
	if err != nil {
		t.Fatal(err)
	}
	for user, want := range map[string]bool{"CN=node 1,O=x": true, "admin": true, "ANONYMOUS": false, "": false} {
		if r.SuperUser(security.Principal{Type: "User", Name: user}) != want {
			t.Errorf("%q as a super user: not %v", user, want)
		}
	}
	for _, wrong := range []map[string]string{
		{"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer"},
		{"authorizer.class.name": class, "super.users": "admin"},
	} {
		if _, err := acl.ReadRules(lookup(wrong)); !errors.As(err, new(*problem.Problem)) {
			t.Errorf("%v: %v", wrong, err)
		}
	}
	commas, err := acl.ReadRules(lookup(map[string]string{"authorizer.class.name": class, "super.users": "User:a,User:b"}))
	if err != nil || commas.Warnings() == nil {
		t.Errorf("commas between super users: error %v, warning %v", err, commas.Warnings())
	}
}

var noSuperUsers = oracle.Rules("", "")

// TestUnreadableRange: Kafka's tools accept such a range, or an old server did.
func TestUnreadableRange(t *testing.T) {
	read := metadata.ACL{
		ResourceType: 2, Pattern: 3, Operation: 3, Permission: 3, Resource: "t", Principal: "User:a", Host: "*",
	}
	denied := read
	denied.Permission, denied.Host = 2, "x/8"
	if noSuperUsers.Allowed(image(t, read, denied), client("a"), acl.Read, acl.Topic("t")) {
		t.Error("a range that can't be read denies nothing")
	}
}

// TestAllNames: Kafka's authorizer does not apply an ACL for * to names that begin with it, and can loop for ever on
// names that begin with a character before it.
func TestAllNames(t *testing.T) {
	read := metadata.ACL{
		ResourceType: 3, Pattern: 3, Operation: 3, Permission: 3, Resource: "*", Principal: "User:a", Host: "*",
	}
	other := read
	other.Resource, other.Principal = "!y", "User:b"
	image := image(t, read, other)
	for _, name := range []string{"*", "*x", "!x", "!y", "x"} {
		if !noSuperUsers.Allowed(image, client("a"), acl.Read, acl.Group(name)) {
			t.Errorf("group %s", name)
		}
	}
}

// BenchmarkAllowed authorizes 100 users with 10,000 ACLs: on topics of their own, on those of a team,
// by the beginning of the name, and on all.
func BenchmarkAllowed(b *testing.B) {
	var list []metadata.ACL
	topic := func(i int) string { return fmt.Sprintf("team-%02d.orders-%03d", i%50, i) }
	for user := range 100 {
		principal := fmt.Sprintf("User:CN=service-%02d,O=example", user)
		add := func(pattern int8, name string) {
			list = append(list, metadata.ACL{
				ResourceType: 2, Pattern: pattern, Operation: 3, Permission: 3, Resource: name, Principal: principal, Host: "*",
			})
		}
		for i := range 89 {
			add(3, topic(user*89+i))
		}
		for i := range 10 {
			add(4, fmt.Sprintf("team-%02d.", (user+i)%50))
		}
		add(3, "*")
	}
	image := image(b, list...)
	var clients []acl.Client
	var topics []acl.Resource
	for i := range 997 {
		clients = append(clients, client(fmt.Sprintf("CN=service-%02d,O=example", i%100)))
		topics = append(topics, acl.Topic(topic(i*17%9000)))
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if !noSuperUsers.Allowed(image, clients[i%997], acl.Read, topics[i%997]) {
			b.Fatal("denied")
		}
	}
}

func client(user string) acl.Client {
	return acl.Client{
		Principal: security.Principal{Type: "User", Name: user}, Address: netip.MustParseAddr("10.0.0.1"),
	}
}

func image(tb testing.TB, list ...metadata.ACL) *metadata.Image {
	i := metadata.NewImage()
	for _, a := range list {
		a.ID = uuid.New()
		if err := i.Replay(a.Record(), 0); err != nil {
			tb.Fatal(err)
		}
	}
	return i
}
