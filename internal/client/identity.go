package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/metadata"
	"kstorage/internal/problem"
	"kstorage/internal/wire"
)

// QuorumOptions returns the addresses and the TLS and SASL settings with which a node reaches its controllers.
func QuorumOptions(conf *config.Config) (Options, error) {
	o := Options{Bootstrap: ControllerAddresses(conf), Controllers: true, Settings: DefaultSettings()}
	var err error
	o.Settings.Security, err = NodeSecurity(conf)
	return o, err
}

// ControllerAddresses returns the addresses at which a node looks for its controllers.
func ControllerAddresses(conf *config.Config) (addresses []string) {
	for _, a := range conf.Controllers() {
		addresses = append(addresses, net.JoinHostPort(cmp.Or(a.Host, "localhost"), strconv.Itoa(int(a.Port))))
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}

// Identity is what a controller reports about its cluster.
type Identity struct {
	Address         string
	ClusterID       string
	MetadataVersion features.MetadataVersion
}

// disagreementTimeout is how long the other controllers have to respond after the first one. A frozen controller must
// not hold up new nodes.
const disagreementTimeout = 2 * time.Second

// Identify asks all controllers of QuorumOptions for the cluster id, until one knows it. All that respond must agree.
func (c *Cluster) Identify(ctx context.Context) (Identity, error) {
	var found []Identity
	err := c.retry(ctx, "get the cluster id", func(ctx context.Context) error {
		var errs []error
		found, errs = c.identifyAll(ctx)
		if len(found) > 0 {
			return nil
		}
		for _, err := range errs {
			if !isRetriable(err) {
				return err
			}
		}
		return &retriable{err: errors.Join(errs...)}
	})
	timedOut := errors.Is(err, context.DeadlineExceeded) && issuerFailure(err) == nil
	if p, ok := errors.AsType[*problem.Problem](err); ok && timedOut {
		p.Fix = "check that the controllers run and have a leader, and this node's TLS and SASL settings for the " +
			"controller listener; to wait longer, pass --timeout"
	}
	if err != nil {
		return Identity{}, err
	}
	for _, other := range found {
		if other.ClusterID != found[0].ClusterID {
			return Identity{}, &problem.Problem{
				What: "the controllers belong to different clusters",
				Where: fmt.Sprintf("%s has the cluster id %s, %s has %s",
					found[0].Address, found[0].ClusterID, other.Address, other.ClusterID),
				Fix: "list the controllers of one cluster in controller.quorum.bootstrap.servers or controller.quorum.voters",
			}
		}
	}
	return found[0], nil
}

// identifyAll asks each controller once. errs is meaningful only if nothing is found.
func (c *Cluster) identifyAll(ctx context.Context) (found []Identity, errs []error) {
	ctx, cancel := context.WithTimeout(ctx, c.options.Settings.ConnectTimeout)
	defer cancel()
	found = make([]Identity, len(c.options.Bootstrap))
	errs = make([]error, len(c.options.Bootstrap))
	var requests sync.WaitGroup
	for i, address := range c.options.Bootstrap {
		requests.Go(func() {
			found[i], errs[i] = c.identify(ctx, address)
			if errs[i] == nil {
				time.AfterFunc(disagreementTimeout, cancel)
			} else {
				c.disconnect(address)
			}
		})
	}
	requests.Wait()
	return slices.DeleteFunc(found, func(id Identity) bool { return id.ClusterID == "" }), errs
}

func (c *Cluster) identify(ctx context.Context, address string) (Identity, error) {
	n := Node{ID: -1, Address: address}
	described := c.describeCluster(ctx, &n)
	unsupported := errors.Is(described, kerr.UnsupportedVersion) // also from a controller without metadata
	if described != nil && !unsupported {
		return Identity{}, c.identifyFailed(n, described)
	}
	d, err := c.features(ctx, n)
	if err != nil {
		return Identity{}, err
	}
	version := features.MetadataVersion(d.Finalized(features.MetadataVersionName).Level)
	switch {
	case unsupported && version.Known() && !version.Includes(metadata.ControllerRegistration):
		// Kafka 3.9 reports 3.0-IV1, which is not known here, until it has loaded the metadata.
		failed := c.explain(n, described)
		failed.Fix = "below metadata.version 3.7-IV0, controllers do not report the id: pass --cluster-id"
		return Identity{}, failed
	case unsupported || n.cluster.ClusterID == "":
		return Identity{}, retriablef("%v has no cluster metadata yet", n)
	}
	return Identity{address, n.cluster.ClusterID, version}, nil
}

// identifyFailed explains a failed request in terms of the node's configuration. The result is *retriable if waiting
// may help: while a cluster starts, its names may not resolve yet, and its SCRAM users may not be loaded.
func (c *Cluster) identifyFailed(n Node, err error) error {
	failed := c.explain(n, err)
	cause := classify(err)
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		failed.Fix = "this node's user needs the ALTER permission on the cluster: " +
			"add it to super.users of the controllers, or give it an ACL, or pass --cluster-id"
	case errors.Is(err, kerr.MismatchedEndpointType):
		failed.Where = n.Address + " is a broker, not a controller"
		failed.Fix = "correct controller.quorum.bootstrap.servers or controller.quorum.voters"
	case !cause.final, errors.Is(err, context.DeadlineExceeded), errors.Is(err, kerr.SaslAuthenticationFailed):
		return &retriable{err: failed}
	case !cause.tls && !errors.Is(err, wire.ErrUnsupported) && issuerFailure(err) == nil:
		failed.Fix = "set listener.security.protocol.map and sasl.mechanism.controller.protocol as on the controllers"
	}
	return failed
}
