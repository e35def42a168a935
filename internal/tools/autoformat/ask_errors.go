package autoformat

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/security"
	"kstorage/internal/tools/remote"
)

// Errors that say what a node is, from responses that package remote takes for ordinary ones.
var (
	errNotController = errors.New("is not a controller")
	errNotLoaded     = errors.New("has not loaded the metadata yet")
	errOldLevel      = errors.New("does not report its cluster id") // and never will
)

const fixPassID = "pass --cluster-id to format, with the cluster.id in meta.properties of another node"

// isDenied reports whether the node's user lacks a permission.
func isDenied(err error) bool { return errors.Is(err, kerr.ClusterAuthorizationFailed) }

// fixPermission returns the way out if the user of the node with this configuration may not send a request.
func fixPermission(conf *config.Config, api kmsg.Key) string {
	acl := "give this node's user the " + remote.Permission(api) + " permission on the cluster"
	fix := acl + ", or add it to super.users of the controllers"
	if conf.IsController {
		fix = security.FixRefusedController
		if conf.IsBroker {
			fix += "\ndo the same on the brokers, or they refuse this node's replication"
		}
		fix += "\n" + security.ACLForNow + "\nfor that ACL, " + acl
	}
	if api == kmsg.DescribeCluster {
		fix += ", or " + fixPassID
	}
	return fix + "\n" + security.AnonymousCaveat
}

// explain describes a failed request to a node, with the way out for the node with this configuration.
func explain(conf *config.Config, node string, err error) *problem.Problem {
	p := &problem.Problem{Where: failureAt(node, err), Fix: remote.Classify(err).Fix.Node, Err: err}
	refusal, isRefused := errors.AsType[*remote.Refusal](err)
	switch {
	case errors.Is(err, errNotController):
		p.Fix = "correct controller.quorum.bootstrap.servers or controller.quorum.voters"
	case errors.Is(err, errOldLevel):
		p.Fix = "below metadata.version 3.7-IV0, controllers never report the id: " + fixPassID
	case isRefused && isDenied(err):
		p.Fix = fixPermission(conf, refusal.API)
	}
	return p
}

// failureAt says how a request to a node has failed. The text does not change from one attempt to the next, because
// each change is reported.
func failureAt(node string, err error) string {
	f := remote.Classify(err)
	refusal, _ := errors.AsType[*remote.Refusal](err)
	switch {
	case errors.Is(err, errNotController), errors.Is(err, errNotLoaded), errors.Is(err, errOldLevel):
		return fmt.Sprintf("%s %v", node, err)
	case errors.Is(err, os.ErrDeadlineExceeded): // the timeouts of the connection and of the request race
		return remote.Classify(context.DeadlineExceeded).At(node)
	case f.Cause == remote.Refused: // without the message, in which Kafka names the port of each connection
		return fmt.Sprintf("%s refuses %s with %s", node, refusal.API.Name(), errorcode.Name(refusal.Code.Code))
	}
	return f.At(node)
}
