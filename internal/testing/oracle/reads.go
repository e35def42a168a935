package oracle

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var readKinds = []kind{
	{"reads", 4, (*Traffic).describeConfigs},
	{"reads", 4, (*Traffic).describeACLs},
}

func (t *Traffic) describeConfigs() kmsg.Request {
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Version = int16(1 + t.random.IntN(4))
	q.IncludeSynonyms = t.oneIn(2)
	kind, name, configs := t.resource()
	r := kmsg.NewDescribeConfigsRequestResource()
	r.ResourceType, r.ResourceName = kind, name
	if !t.oneIn(4) {
		r.ConfigNames = t.distinct(3, func() string { return pick(t, slices.Sorted(maps.Keys(configs))...) })
	}
	q.Resources = append(q.Resources, r)
	return q
}

func (t *Traffic) describeACLs() kmsg.Request {
	f := t.aclFilter()
	q := kmsg.NewPtrDescribeACLsRequest()
	q.Version = int16(1 + t.random.IntN(3))
	q.ResourceType, q.ResourceName, q.ResourcePatternType = f.ResourceType, f.ResourceName, f.ResourcePatternType
	q.Principal, q.Host, q.Operation, q.PermissionType = f.Principal, f.Host, f.Operation, f.PermissionType
	return q
}
