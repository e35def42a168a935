package autoformat

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/problem"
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

// permissions has the operation on the cluster that each request needs.
var permissions = map[kmsg.Key]string{
	kmsg.Fetch:           "CLUSTER_ACTION",
	kmsg.FetchSnapshot:   "CLUSTER_ACTION",
	kmsg.DescribeQuorum:  "DESCRIBE",
	kmsg.DescribeCluster: "ALTER",
}

// isDenied reports whether the node's user lacks a permission.
func isDenied(err error) bool { return errors.Is(err, kerr.ClusterAuthorizationFailed) }

// fixPermission returns the way out if the node's user may not send a request.
func fixPermission(api kmsg.Key) string {
	fix := "give this node's user the " + permissions[api] + " permission on the cluster, " +
		"or add it to super.users of the controllers"
	if api == kmsg.DescribeCluster {
		fix += ", or " + fixPassID
	}
	return fix + "\n" + security.AnonymousCaveat
}

// explain describes a failed request to a node. Where does not change from one attempt to the next, because each change
// is reported.
func explain(node string, err error) *problem.Problem {
	f := remote.Classify(err)
	p := &problem.Problem{Where: f.At(node), Fix: f.Fix.Node, Err: err}
	refusal, _ := errors.AsType[*remote.Refusal](err)
	switch {
	case errors.Is(err, errNotController):
		p.Where = fmt.Sprintf("%s %v", node, err)
		p.Fix = "correct controller.quorum.bootstrap.servers or controller.quorum.voters"
	case errors.Is(err, errNotLoaded):
		p.Where = fmt.Sprintf("%s %v", node, err)
	case errors.Is(err, errOldLevel):
		p.Where = fmt.Sprintf("%s %v", node, err)
		p.Fix = "below metadata.version 3.7-IV0, controllers never report the id: " + fixPassID
	case errors.Is(err, os.ErrDeadlineExceeded): // the timeouts of the connection and of the request race
		p.Where = remote.Classify(context.DeadlineExceeded).At(node)
	case f.Cause == remote.Refused: // without the message, in which Kafka names the port of each connection
		p.Where = fmt.Sprintf("%s refuses %s with %s", node, refusal.API.Name(), errorcode.Name(refusal.Code.Code))
		if isDenied(err) {
			p.Fix = fixPermission(refusal.API)
		}
	}
	return p
}
