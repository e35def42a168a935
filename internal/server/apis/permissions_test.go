package apis

import (
	"context"
	"math"
	"net"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/server/acl"
)

// TestEachAPIHasARule: what a listener serves without one is refused to all, super users too.
func TestEachAPIHasARule(t *testing.T) {
	for _, api := range wire.ControllerAPIs {
		if _, ok := controllerPermissions[kmsg.Key(api.Key)]; !ok {
			t.Errorf("controllers serve %s, and controllerPermissions does not have it", kmsg.NameForKey(api.Key))
		}
	}
	for _, api := range BrokerAPIs {
		key := kmsg.Key(api.Key)
		if _, ok := brokerPermissions[key]; ok == slices.Contains(forwardable, key) {
			t.Errorf("brokers serve %s: is it forwarded, or in brokerPermissions?", kmsg.NameForKey(api.Key))
		}
	}
	c := &Controller{Config: &config.Config{}, Cluster: func() Cluster { return Cluster{Image: metadata.NewImage()} }}
	if r := c.Handle(t.Context(), &wire.Request{Body: kmsg.NewPtrListGroupsRequest()}); r == nil ||
		errorcode.Of(r) != kerr.ClusterAuthorizationFailed.Code {
		t.Errorf("a request that controllers don't serve: %+v", r)
	}
}

// TestNotLoaded: as long as ACLs may be missing, only super users may do something.
func TestNotLoaded(t *testing.T) {
	c := &Controller{
		Config: &config.Config{}, Rules: rulesFor(t, "true"),
		Cluster: func() Cluster { return Cluster{Image: metadata.NewImage()} },
		Quorum:  func(_ context.Context, r *wire.Request) kmsg.Response { return r.Body.ResponseKind() },
	}
	for user, want := range map[string]int16{"root": 0, "a": kerr.UnknownServerError.Code} {
		if got := errorcode.Of(c.Handle(t.Context(), sentBy(user, kmsg.NewPtrVoteRequest()))); got != want {
			t.Errorf("%s votes: %s", user, errorcode.Name(got))
		}
	}
}

// TestNoMetadata: only an administrator learns what a node waits for that does not know its cluster yet.
func TestNoMetadata(t *testing.T) {
	c := &Controller{
		Config: &config.Config{}, Rules: rulesFor(t, "true"), Waits: func() string { return "a leader" },
		Cluster: func() Cluster { return Cluster{Image: metadata.NewImage(), Loaded: true} },
	}
	for user, want := range map[string]string{
		"root": "The node has no metadata yet. It waits for a leader",
		"a":    "Direct-to-controller communication is not supported with the current MetadataVersion.",
	} {
		r := c.Handle(t.Context(), sentBy(user, kmsg.NewPtrDescribeClusterRequest())).(*kmsg.DescribeClusterResponse)
		if r.ErrorCode != kerr.UnsupportedVersion.Code || *r.ErrorMessage != want {
			t.Errorf("%s: %s", user, *r.ErrorMessage)
		}
	}
}

// TestNoAuthorizer: without one, no client can store or see ACLs, which would protect nothing.
func TestNoAuthorizer(t *testing.T) {
	c := &Controller{Config: &config.Config{}, Cluster: func() Cluster { return Cluster{Image: metadata.NewImage()} }}
	create, remove := kmsg.NewPtrCreateACLsRequest(), kmsg.NewPtrDeleteACLsRequest()
	create.Creations, remove.Filters = make([]kmsg.CreateACLsRequestCreation, 1), make([]kmsg.DeleteACLsRequestFilter, 1)
	for _, q := range []kmsg.Request{create, remove, kmsg.NewPtrDescribeACLsRequest()} {
		if got := errorcode.Of(c.Handle(t.Context(), sentBy("a", q))); got != kerr.SecurityDisabled.Code {
			t.Errorf("%s: %s", kmsg.NameForKey(q.Key()), errorcode.Name(got))
		}
	}
}

// TestMaxBodyDependsOnPermissions: they are refused before they are decoded, also when a broker forwards them.
func TestMaxBodyDependsOnPermissions(t *testing.T) {
	image := metadata.NewImage()
	for user, a := range map[string]metadata.ACL{
		"topics": {ResourceType: int8(kmsg.ACLResourceTypeTopic), Operation: int8(acl.Create), Resource: "*"},
		"admin":  {ResourceType: int8(kmsg.ACLResourceTypeCluster), Operation: int8(acl.Alter), Resource: acl.Cluster.Name},
	} {
		a.Pattern, a.Permission = int8(kmsg.ACLResourcePatternTypeLiteral), int8(kmsg.ACLPermissionTypeAllow)
		a.Principal, a.Host = "User:"+user, "*"
		if err := image.Replay(a.Record(), 0); err != nil {
			t.Fatal(err)
		}
	}
	cluster := func() Cluster { return Cluster{Image: image, Loaded: true} }
	response := func(_ context.Context, q kmsg.Request) kmsg.Response { return q.ResponseKind() }
	c := &Controller{Config: &config.Config{}, Rules: rulesFor(t, "false"), Cluster: cluster, Decide: response}
	b := &Broker{Config: &config.Config{}, Rules: c.Rules, Cluster: cluster}
	const reassign, configs = kmsg.AlterPartitionAssignments, kmsg.DescribeConfigs
	for _, tt := range []struct {
		user string
		key  kmsg.Key
		want int
	}{
		{"root", reassign, math.MaxInt}, {"root", configs, math.MaxInt},
		{"admin", reassign, math.MaxInt}, {"admin", configs, math.MaxInt},
		{"topics", reassign, maxUnauthorizedBytes}, {"topics", configs, maxNonClusterBytes},
		{"no-acls", reassign, maxUnauthorizedBytes}, {"no-acls", configs, maxUnauthorizedBytes},
	} {
		r := sentBy(tt.user, nil)
		r.Header.Key = tt.key.Int16()
		if onController, onBroker := c.MaxBody(r), b.MaxBody(r); onController != tt.want || onBroker != tt.want {
			t.Errorf("%s, %s: %d to a controller, %d to a broker", tt.user, tt.key.Name(), onController, onBroker)
		}
	}
	for size, want := range map[int]int16{maxUnauthorizedBytes / 2: 0, maxUnauthorizedBytes: kerr.PolicyViolation.Code} {
		q := &kmsg.AlterPartitionAssignmentsRequest{TimeoutMillis: 1}
		q.UnknownTags.Set(99, make([]byte, size))
		r := sentBy("no-acls", q)
		r.Header.Key = q.Key()
		response := c.Handle(t.Context(), sentBy("root", Envelope(r))).(*kmsg.EnvelopeResponse)
		if response.ErrorCode != want {
			t.Errorf("%d bytes in an envelope: %s", size, errorcode.Name(response.ErrorCode))
		}
	}
}

// rulesFor returns rules whose super user is root. everyone is allow.everyone.if.no.acl.found.
func rulesFor(t *testing.T, everyone string) *acl.Rules {
	t.Helper()
	rules, err := acl.ReadRules(func(key string) (string, string, bool) {
		value, ok := map[string]string{
			"authorizer.class.name":          "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
			"super.users":                    "User:root",
			"allow.everyone.if.no.acl.found": everyone,
		}[key]
		return value, "", ok
	})
	if err != nil {
		t.Fatal(err)
	}
	return rules
}

func sentBy(user string, q kmsg.Request) *wire.Request {
	return &wire.Request{
		Listener: "CLIENTS", Body: q, Remote: &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1)},
		Principal: security.Principal{Type: "User", Name: user},
	}
}
