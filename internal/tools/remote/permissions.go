package remote

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/security"
)

// permissions has the operation on the cluster that each request of the tools needs.
var permissions = map[kmsg.Key]string{
	kmsg.Fetch:         "CLUSTER_ACTION",
	kmsg.FetchSnapshot: "CLUSTER_ACTION",

	kmsg.DescribeACLs:               "DESCRIBE",
	kmsg.DescribeLogDirs:            "DESCRIBE",
	kmsg.DescribeQuorum:             "DESCRIBE",
	kmsg.ListPartitionReassignments: "DESCRIBE",

	kmsg.DescribeConfigs:         "DESCRIBE_CONFIGS",
	kmsg.IncrementalAlterConfigs: "ALTER_CONFIGS",

	kmsg.AddRaftVoter:              "ALTER",
	kmsg.AlterPartitionAssignments: "ALTER",
	kmsg.DescribeCluster:           "ALTER", // on a controller; a broker needs none
	kmsg.ElectLeaders:              "ALTER",
	kmsg.RemoveRaftVoter:           "ALTER",
	kmsg.UnregisterBroker:          "ALTER",
	kmsg.UnregisterController:      "ALTER",
	kmsg.UpdateFeatures:            "ALTER",
}

// Permission returns the operation on the cluster that a request needs, or "" if the tools do not send it.
func Permission(api kmsg.Key) string { return permissions[api] }

// fix returns the way out of a refusal, as far as it does not depend on the command.
func (r *Refusal) fix() Fix {
	if r.Code != kerr.ClusterAuthorizationFailed {
		return codeFixes[r.Code]
	}
	grant := "give the user of this client the permission on the cluster that docs/apis.md lists for " + r.API.Name()
	if permission := Permission(r.API); permission != "" {
		grant = "give the user of this client the " + permission + " permission on the cluster"
	}
	if r.API == kmsg.DescribeCluster {
		grant += ", which a controller requires even to describe the cluster"
	}
	return Fix{Client: grant + "\n" + security.AnonymousCaveat}
}
