package autoformat

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/apis"
	"kstorage/internal/autoformat/rendezvous"
	"kstorage/internal/config"
	"kstorage/internal/disk"
	"kstorage/internal/errorcode"
	"kstorage/internal/problem"
	"kstorage/internal/scram"
	"kstorage/internal/security"
	"kstorage/internal/wire"
)

// statusTag is the tagged field of Fetch that has a message as JSON. Kafka numbers its fields from 0.
const statusTag = 0x6b73

// message is what initial voters exchange. Requests have no settings.
type message struct {
	rendezvous.Status
	Settings rendezvous.Settings `json:"settings,omitempty"`
}

func (m message) attach(tags *kmsg.Tags) {
	text, _ := json.Marshal(m) // it has only strings, numbers and ids
	tags.Set(statusTag, text)
}

func findMessage(tags *kmsg.Tags) (m message, ok bool) {
	tags.Each(func(tag uint32, value []byte) {
		ok = ok || tag == statusTag && json.Unmarshal(value, &m) == nil
	})
	return m, ok
}

// responder serves the controller listener until the server takes it over.
type responder func(from rendezvous.Status) message

// Handle closes the connection of a running node, which then retries as if this node were down.
func (respond responder) Handle(_ context.Context, r *wire.Request) kmsg.Response {
	switch q := r.Body.(type) {
	case *kmsg.FetchRequest:
		if from, ok := findMessage(&q.UnknownTags); ok {
			response := q.ResponseKind().(*kmsg.FetchResponse)
			respond(from.Status).attach(&response.UnknownTags)
			return response
		}
	case *kmsg.DescribeClusterRequest: // tools wait on this error, as for a controller without a leader
		return errorcode.Response(q, kerr.UnsupportedVersion.Code, "The node waits for the other controllers.")
	}
	return nil
}

// listen binds the first controller listener, with its TLS and SASL settings.
func (n *node) listen(respond responder) (stop func(), err error) {
	conf := n.Config
	name := conf.ControllerListener()
	l := conf.Listeners[slices.IndexFunc(conf.Listeners, func(l config.Listener) bool { return l.Name == name })]
	users, err := n.scramUsers()
	if err != nil {
		return nil, err
	}
	protection, err := security.ReadServer(conf.Protocols[name], conf.Security(name), users)
	if err != nil {
		return nil, conf.Conceal(err)
	}
	address := net.JoinHostPort(l.Host, strconv.Itoa(l.Port))
	listener, err := n.bind(address)
	if err != nil {
		return nil, &problem.Problem{
			What:  fmt.Sprintf("cannot listen on %s: %s", address, disk.Reason(errors.Unwrap(err))),
			Where: "listeners: " + name, Err: err,
			Fix: "the initial voters meet on their controller listeners: run the command on the node itself, " +
				"while its server is stopped",
		}
	}
	// A leader that bootstraps must not take this node for one that lacks its metadata.version.
	versions := wire.VersionInfo{SupportedFeatures: features.Claims(conf.UnstableFeatureVersions), FinalizedEpoch: -1}
	server := wire.NewServer(wire.ServerConfig{
		Listener: name, Handler: respond, Security: protection, Logger: n.Log,
		APIs:     apis.ControllerAPIs, // a Kafka broker does not disconnect from a controller that lacks one
		Versions: func() wire.VersionInfo { return versions },
		Limits:   wire.NewLimits(1000, 0), IdleTimeout: time.Minute,
	})
	go server.Serve(listener) // the peers report a listener that fails
	return func() { server.Close(); listener.Close() }, nil
}

func (n *node) bind(address string) (net.Listener, error) {
	if n.Listen != nil {
		return n.Listen(address)
	}
	return net.Listen("tcp", address)
}

// scramUsers returns the users of --add-scram, the only ones that a new cluster has.
func (n *node) scramUsers() (security.Users, error) {
	credentials := map[[2]string]security.Credential{}
	for _, text := range n.Scram {
		argument, err := scram.Parse(text)
		if err != nil {
			return nil, err
		}
		r, err := argument.Record(n.Format.Random)
		if err != nil {
			return nil, err
		}
		credentials[[2]string{argument.Mechanism, argument.Name}] = security.Credential{
			Salt: r.Salt, StoredKey: r.StoredKey, ServerKey: r.ServerKey, Iterations: int(r.Iterations),
		}
	}
	return func(mechanism, user string) (security.Credential, bool) {
		c, ok := credentials[[2]string{mechanism, user}]
		return c, ok
	}, nil
}
