// Package listener serves a controller's address while no server runs there, and reports its callers. The nodes of a
// cluster keep calling the address of a controller that is down, so their requests show that the cluster is alive.
//
// The listener authenticates as the server would. It responds to ApiVersions, and then closes the connection at the
// first request of a node. The node retries as if the controller were still down, so the listener changes no state of
// its callers. It has no ACLs, and cannot verify what a request claims.
package listener

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/hostport"
	"kstorage/internal/base/nss"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
)

const maxConnections = 1000

// Options describe a listener. Its functions are called from the goroutines of the connections.
type Options struct {
	Config *config.Config // of a controller; its first controller listener is served
	Users  security.Users // of SCRAM; nil: there are none
	Called func(Call)     // gets each request that Respond leaves to the listener

	// Mute leaves DescribeCluster without a response too. Tools take that response for a node that waits under --auto.
	Mute bool

	// OnlyServed leaves out the SASL mechanisms that only Kafka serves, if the listener has others too. Their callers
	// then go unreported.
	OnlyServed bool

	// These may be nil.
	Respond func(kmsg.Request) kmsg.Response           // serves the owner's own protocol; returns nil for other requests
	Listen  func(address string) (net.Listener, error) // binds a TCP address
	Log     *slog.Logger
}

// Listener is a bound address.
type Listener struct {
	server *wire.Server
	ended  chan error // gets the result of Serve
}

// Start binds the address and serves it. Errors are *problem.Problem, joined if there are several.
func Start(o Options) (*Listener, error) {
	name := o.Config.ControllerListener()
	protection, err := readSecurity(o, name)
	if err != nil {
		return nil, err
	}
	socket, err := bind(o, name)
	if err != nil {
		return nil, err
	}
	// A leader that bootstraps must not take this node for one that lacks its metadata.version.
	versions := wire.VersionInfo{SupportedFeatures: features.Claims(o.Config.UnstableFeatureVersions), FinalizedEpoch: -1}
	server := wire.NewServer(wire.ServerConfig{
		Listener:    name,
		Handler:     handler{o},
		Security:    protection,
		Logger:      cmp.Or(o.Log, slog.New(slog.DiscardHandler)),
		APIs:        wire.ControllerAPIs, // a Kafka broker does not disconnect from a controller that lacks one
		Versions:    func() wire.VersionInfo { return versions },
		Limits:      wire.NewLimits(maxConnections, 0),
		IdleTimeout: time.Minute,
	})
	l := &Listener{server: server, ended: make(chan error, 1)}
	go func() { l.ended <- server.Serve(socket) }()
	return l, nil
}

// Close frees the address, and waits for all goroutines. An error means that the listener has failed earlier, and may
// have missed calls. Close must be called once.
func (l *Listener) Close() error {
	l.server.Close()
	return <-l.ended
}

func readSecurity(o Options, name string) (*security.Server, error) {
	users := o.Users
	if users == nil {
		users = func(string, string) (security.Credential, bool) { return security.Credential{}, false }
	}
	settings := o.Config.TrackSecurity(name)
	get := settings.Lookup
	if o.OnlyServed {
		get = security.OnlyServed(get)
	}
	protection, err := security.ReadServer(o.Config.Protocols[name], get, users)
	if unresolved := settings.Check(); unresolved != nil {
		return nil, unresolved
	}
	return protection, o.Config.Conceal(err)
}

func bind(o Options, name string) (net.Listener, error) {
	listen := o.Listen
	if listen == nil {
		listen = func(address string) (net.Listener, error) { return net.Listen("tcp", address) }
	}
	i := slices.IndexFunc(o.Config.Listeners, func(l config.Listener) bool { return l.Name == name })
	address := hostport.Join(o.Config.Listeners[i].Host, o.Config.Listeners[i].Port)
	socket, err := listen(address)
	if err == nil {
		return socket, nil
	}
	cause := err
	if failed, ok := err.(*net.OpError); ok {
		cause = failed.Err // without the address
	}
	reason := disk.Reason(cause)
	fix := "run the command on the node itself, while its server is stopped"
	if gap := nss.Find(err); gap != nil {
		reason = gap.Reason()
		fix = gap.Fix()
	}
	return nil, &problem.Problem{
		What:  fmt.Sprintf("cannot listen on %s: %s", address, reason),
		Where: "listeners: " + name,
		Fix:   fix,
		Err:   err,
	}
}

type handler struct{ Options }

func (h handler) Handle(_ context.Context, r *wire.Request) kmsg.Response {
	if h.Respond != nil {
		if response := h.Respond(r.Body); response != nil {
			return response
		}
	}
	h.Called(callOf(r))
	if _, ok := r.Body.(*kmsg.DescribeClusterRequest); ok && !h.Mute {
		// Tools wait on this error, as for a controller without a leader.
		return errorcode.Response(r.Body, kerr.UnsupportedVersion.Code, "The node waits for the other controllers.")
	}
	return nil
}
