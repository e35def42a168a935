package dump

import (
	"cmp"
	"io"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/hostport"
	"kstorage/internal/base/nullable"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/scram"
	"kstorage/internal/storage/storedlog"
)

// State prints the metadata in a log directory or a snapshot, one line for each item and without secrets. The order
// depends on the items alone, not on their history. Of a corrupt log it prints what recover would use, and then fails.
func State(w io.Writer, path string, o Options) error {
	s, err := load(path)
	if err != nil {
		return err
	}
	if o.Warn != nil && s.Image.CheckMigration() != nil {
		o.Warn(storedlog.UnfinishedCopy(path))
	}
	p := statePrinter{&printer{w: w, json: o.JSON}, s}
	if o.JSON {
		p.printf(`{"version":1,"kind":"state"}`)
		p.line()
	}
	if o.Topic == nil {
		p.all()
	} else {
		o.Topic.found = p.only(o.Topic.name)
	}
	return cmp.Or(p.flush(), s.corruption)
}

type statePrinter struct {
	*printer
	*state
}

var allACLs = metadata.ACLFilter{
	ResourceType: metadata.AnyACL, Pattern: metadata.AnyACL, Operation: metadata.AnyACL, Permission: metadata.AnyACL,
}

func (p statePrinter) all() {
	p.cluster()
	p.controllers()
	p.brokers()
	for t := range p.Image.AllTopics() {
		p.topic(t)
	}
	for kind, resource := range p.Image.ConfigResources() {
		p.configs(kind, resource)
	}
	p.acls(allACLs)
	p.credentials()
	p.quotas()
}

// only prints a topic with its configurations and the ACLs that apply to it.
func (p statePrinter) only(name string) (found bool) {
	t, found := p.Image.TopicByName(name)
	if !found {
		return false
	}
	p.topic(t)
	p.configs(config.OfTopic, name)
	filter := allACLs
	filter.ResourceType, filter.Pattern, filter.Resource = int8(kmsg.ACLResourceTypeTopic), metadata.MatchingPattern, &name
	p.acls(filter)
	return true
}

func (p statePrinter) cluster() {
	id := nullable.NullIfEmpty(p.Header.ClusterID)
	p.row("cluster").nullable("id", id).int("nextProducerId", p.Image.NextProducerID()).end()
	kraft := features.Level{Name: features.KRaftVersionName, Level: p.Header.KRaftVersion}
	for _, f := range append(p.Image.FinalizedFeatures(), kraft) {
		p.row("feature").text("name", f.Name).int("level", int64(f.Level)).end()
	}
}

func (p statePrinter) controllers() {
	byID := func(a, b raft.Voter) int { return cmp.Compare(a.Key.NodeID, b.Key.NodeID) }
	for _, v := range slices.SortedFunc(slices.Values(p.Header.Voters), byID) {
		var endpoints []metadata.Endpoint
		for _, e := range v.Endpoints {
			endpoints = append(endpoints, metadata.Endpoint{Name: e.Listener, Host: e.Host, Port: e.Port})
		}
		p.row("voter").int("id", int64(v.Key.NodeID)).id("directoryId", v.Key.DirectoryID).
			texts("listeners", listeners(endpoints)).end()
	}
	for _, c := range p.Image.Controllers() {
		p.row("controller").int("id", int64(c.ID)).texts("listeners", listeners(c.Endpoints)).end()
	}
}

func (p statePrinter) brokers() {
	for _, b := range p.Image.Brokers() {
		p.row("broker").int("id", int64(b.ID)).int("epoch", b.Epoch).
			bool("fenced", b.Fenced).bool("inControlledShutdown", b.InControlledShutdown).nullable("rack", b.Rack).
			texts("listeners", listeners(b.Endpoints)).ids("logDirs", b.LogDirs).ids("cordonedLogDirs", b.CordonedLogDirs).end()
	}
}

// listeners sorts the endpoints, because Kafka writes them in the order of a hash map.
func listeners(endpoints []metadata.Endpoint) []string {
	var list []string
	for _, e := range endpoints {
		list = append(list, e.Name+"://"+hostport.Join(e.Host, e.Port))
	}
	slices.Sort(list)
	return list
}

func (p statePrinter) topic(t metadata.Topic) {
	p.row("topic").text("name", t.Name).id("id", t.ID).int("partitions", int64(t.Partitions)).end()
	for part := range p.Image.Partitions(t.ID) {
		r := p.row("partition").text("topic", t.Name).int("id", int64(part.ID)).int("leader", int64(part.Leader)).
			brokers("replicas", part.Replicas).brokers("isr", part.ISR).
			optionalBrokers("elr", part.ELR).optionalBrokers("lastKnownElr", part.LastKnownELR).
			optionalBrokers("adding", part.Adding).optionalBrokers("removing", part.Removing).
			int("leaderEpoch", int64(part.LeaderEpoch)).int("epoch", int64(part.Epoch)).bool("recovering", part.Recovering)
		r.list("directories", part.Directories.Len(), func(i int) { r.appendID(part.Directories.At(i)) }).end()
	}
}

func (p statePrinter) configs(kind int8, resource string) {
	for name, value := range p.Image.Configs(kind, resource) {
		p.row("config").text("type", kmsg.ConfigResourceType(kind).String()).text("resource", resource).
			text("name", name).text("value", shownConfig(kind, name, value)).end()
	}
}

func (p statePrinter) acls(filter metadata.ACLFilter) {
	for a := range p.Image.ACLs(filter) {
		p.row("acl").text("type", kmsg.ACLResourceType(a.ResourceType).String()).text("resource", a.Resource).
			text("pattern", kmsg.ACLResourcePatternType(a.Pattern).String()).
			text("principal", a.Principal).text("host", a.Host).
			text("operation", kmsg.ACLOperation(a.Operation).String()).
			text("permission", kmsg.ACLPermissionType(a.Permission).String()).end()
	}
}

func (p statePrinter) credentials() {
	for r := range p.Image.Credentials() {
		p.row("user").text("name", r.Name).text("mechanism", scram.Name(r.Mechanism)).
			int("iterations", int64(r.Iterations)).end()
	}
	for r := range p.Image.DelegationTokens() { // without the id, from which the password is derived
		p.row("delegationToken").text("owner", r.Owner).texts("renewers", r.Renewers).
			int("expirationTimestamp", r.ExpirationTimestamp).end()
	}
}

func (p statePrinter) quotas() {
	for r := range p.Image.Quotas() {
		var entity []string
		for _, e := range r.Entity {
			part := e.EntityType
			if e.EntityName != nil {
				part += "=" + *e.EntityName
			}
			entity = append(entity, part)
		}
		slices.Sort(entity)
		p.row("quota").texts("entity", entity).text("name", r.Key).float("value", r.Value).end()
	}
}
