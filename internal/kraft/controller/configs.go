package controller

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/javatext"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/responsesize"
)

const minInSyncReplicas = "min.insync.replicas"

// maxConfigValue is how many bytes a value can have, because a record cannot have more.
const maxConfigValue = 32_767

// configResource is a resource with a configuration: a topic, a server, or all servers if the name is "".
type configResource struct {
	kind int8 // see config.OfTopic
	name string
}

// setting is a new value of a configuration; nil removes it.
type setting struct {
	name  string
	value *string
}

func (on configResource) record(s setting) record.Record {
	return &record.Config{ResourceType: on.kind, ResourceName: on.name, Name: s.name, Value: s.value}
}

// alterConfigs decides about an AlterConfigsRequest: a resource keeps nothing of its old configuration.
func (c *Controller) alterConfigs(next raft.Offset, q *kmsg.AlterConfigsRequest) (*Draft, kmsg.Response) {
	d, resp := c.draft(next), q.ResponseKind().(*kmsg.AlterConfigsResponse)
	var records []record.Record
	for _, r := range q.Resources {
		if len(r.Configs) > maxItems {
			return nil, tooManyItems(q)
		}
		on := configResource{int8(r.ResourceType), r.ResourceName}
		var settings []setting
		named := map[string]bool{}
		for _, s := range r.Configs {
			settings = append(settings, setting{s.Name, s.Value})
			named[s.Name] = true
		}
		for name := range d.image.Configs(on.kind, on.name) {
			if !named[name] {
				settings = append(settings, setting{name, nil})
			}
		}
		changes, p := d.configure(on, settings)
		records = append(records, changes...)
		resp.Resources = append(resp.Resources, kmsg.AlterConfigsResponseResource{
			ErrorCode: p.code, ErrorMessage: p.text(), ResourceType: r.ResourceType, ResourceName: r.ResourceName,
		})
	}
	return d.withConfigs(records, q, resp, q.ValidateOnly)
}

// incrementalAlterConfigs decides about an IncrementalAlterConfigsRequest: the keys that it does not name keep their
// values (KIP-339).
func (c *Controller) incrementalAlterConfigs(
	next raft.Offset, q *kmsg.IncrementalAlterConfigsRequest,
) (*Draft, kmsg.Response) {
	d, resp := c.draft(next), q.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse)
	var records []record.Record
	var size responsesize.Counter
	for i, r := range q.Resources {
		if len(r.Configs) > maxItems {
			return nil, tooManyItems(q)
		}
		on := configResource{int8(r.ResourceType), r.ResourceName}
		settings, p := d.applyOperations(on, r.Configs)
		if p.code == 0 {
			var changes []record.Record
			changes, p = d.configure(on, settings)
			records = append(records, changes...)
		}
		resp.Resources = append(resp.Resources, kmsg.IncrementalAlterConfigsResponseResource{
			ErrorCode: p.code, ErrorMessage: p.text(), ResourceType: r.ResourceType, ResourceName: r.ResourceName,
		})
		size.Add(&resp.Resources[i]) // an error can quote a stored value
		if size.Exceeded() {
			return nil, responsesize.Refuse(q)
		}
	}
	return d.withConfigs(records, q, resp, q.ValidateOnly)
}

// withConfigs adds the records of a request. They are atomic.
func (d *Draft) withConfigs(records []record.Record, q kmsg.Request, resp kmsg.Response, validateOnly bool) (
	*Draft, kmsg.Response,
) {
	clears := d.clearELR(records)
	records = append(records, clears...)
	switch {
	case len(records) > maxItems:
		return nil, tooManyItems(q)
	case validateOnly || len(records) == 0:
		return nil, resp
	}
	d.Atomic = true
	before := d.image.Clone()
	for _, r := range records {
		d.add(r)
	}
	if clears != nil && before.Leads(noLeader) > 0 {
		d.reportStranded(before)
	}
	return d, resp
}

// reportStranded warns of the offline partitions whose candidates for a leader were cleared. As in Kafka, they stay
// offline when their brokers return. To keep the candidates would take a record for each partition, in a batch that
// cannot be split.
func (d *Draft) reportStranded(before *metadata.Image) {
	var stranded tally
	var eligible metadata.Brokers
	for topic, old := range before.AllPartitions() {
		if old.ISR.Len() > 0 {
			continue
		}
		if p, _ := d.image.Partition(topic, old.ID); p.Epoch == old.Epoch {
			continue
		}
		stranded.add(topic, old.ID)
		if stranded.n == 1 {
			eligible = cmp.Or(old.ELR, old.LastKnownELR)
		}
	}
	if stranded.n > 0 {
		topic, _ := d.image.TopicByID(stranded.topic)
		d.report(slog.LevelWarn, "Offline partitions lost their eligible leader replicas and need an unclean election",
			slog.Int("partitions", stranded.n), slog.String("first", fmt.Sprint(topic.Name, "-", stranded.partition)),
			slog.Any("eligible", eligible.IDs()), because(minInSyncReplicas+" changed"))
	}
}

// clearELR returns the records that must follow changes of min.insync.replicas: a replica that was an eligible leader
// under the old value may not be one under the new value (KIP-966).
func (d *Draft) clearELR(changes []record.Record) []record.Record {
	var records []record.Record
	for _, r := range changes {
		if r, ok := r.(*record.Config); ok && r.Name == minInSyncReplicas && d.withELR {
			clear := &record.ClearELR{}
			if r.ResourceType == config.OfTopic {
				clear.TopicName = r.ResourceName
			}
			records = append(records, clear)
		}
	}
	return records
}

// applyOperations returns the values that follow from operations on the old ones.
func (d *Draft) applyOperations(
	on configResource, ops []kmsg.IncrementalAlterConfigsRequestResourceConfig,
) ([]setting, apiError) {
	var settings []setting
	for _, op := range ops {
		s := setting{op.Name, op.Value}
		switch op.Op {
		case kmsg.IncrementalAlterConfigOpSet:
		case kmsg.IncrementalAlterConfigOpDelete:
			s.value = nil
		case kmsg.IncrementalAlterConfigOpAppend, kmsg.IncrementalAlterConfigOpSubtract:
			list, isList := config.DefaultList(on.kind, op.Name)
			if !isList {
				return nil, apiErrorf(kerr.InvalidConfig, "Can't %s to key %s because its type is not LIST.", op.Op, op.Name)
			}
			if op.Value == nil { // Unlike Kafka: there, it makes the controller resign.
				return nil, apiErrorf(kerr.InvalidRequest, "Null value not supported for : %s", op.Name)
			}
			if own, ok := d.image.Config(on.kind, on.name, op.Name); ok {
				list = own
			}
			if op.Op == kmsg.IncrementalAlterConfigOpAppend {
				list = appended(list, *op.Value)
			} else {
				list = subtracted(list, *op.Value)
			}
			s.value = &list
		default: // Unlike Kafka, as above.
			return nil, apiErrorf(kerr.InvalidRequest, "Unknown operation %d on %s", op.Op, op.Name)
		}
		settings = append(settings, s)
	}
	return settings, apiError{}
}

// appended adds the entries that a list does not have. Like Kafka, it does not trim blanks around entries.
func appended(list, entries string) string {
	result, has := entriesOf(list), map[string]bool{}
	for _, e := range result {
		has[e] = true
	}
	for _, e := range splitAsJava(entries) {
		if !has[e] {
			result, has[e] = append(result, e), true
		}
	}
	return strings.Join(result, ",")
}

// subtracted removes entries from a list, each one once.
func subtracted(list, entries string) string {
	times := map[string]int{}
	for _, e := range splitAsJava(entries) {
		times[e]++
	}
	return strings.Join(slices.DeleteFunc(entriesOf(list), func(e string) bool {
		times[e]--
		return times[e] >= 0
	}), ",")
}

func entriesOf(list string) []string {
	return slices.DeleteFunc(strings.Split(list, ","), func(e string) bool { return e == "" })
}

// splitAsJava cuts text at its commas, without empty entries at the end, unless text is empty.
func splitAsJava(text string) []string {
	entries := strings.Split(text, ",")
	for len(entries) > 0 && text != "" && entries[len(entries)-1] == "" {
		entries = entries[:len(entries)-1]
	}
	return entries
}

// configure checks new values for a resource in the order of Kafka, and returns the records that set them.
func (d *Draft) configure(on configResource, settings []setting) ([]record.Record, apiError) {
	records, p := d.configRecords(on, settings)
	if p.code != 0 {
		return nil, p
	}
	if p := d.checkExists(on); p.code != 0 {
		return nil, p
	}
	return records, apiError{}
}

// configRecords is configure for a resource that need not exist yet.
func (d *Draft) configRecords(on configResource, settings []setting) ([]record.Record, apiError) {
	var records []record.Record
	for _, s := range settings {
		old, isSet := d.image.Config(on.kind, on.name, s.name)
		same := isSet == (s.value != nil) && (!isSet || old == *s.value)
		if same && on.kind != config.OfServer { // an unchanged value makes a server reload the file that it names
			continue
		}
		if deletes := isSet && s.value == nil; !deletes && !(validText(on.name, s.name) && validNullable(s.value)) {
			return nil, invalidText
		}
		if reason := d.checkSetting(on, s); reason != "" {
			return nil, apiError{kerr.InvalidConfig.Code, reason}
		}
		d.nameBytes += len(on.name)
		if d.nameBytes > record.MaxBatchBytes {
			return nil, apiError{kerr.RecordListTooLarge.Code, batchTooLarge}
		}
		records = append(records, on.record(s))
	}
	if p := d.checkConfig(on, settings); p.code != 0 {
		return nil, p
	}
	return records, apiError{}
}

// checkSetting returns why a value cannot be set or removed, whatever else is configured, or "".
func (d *Draft) checkSetting(on configResource, s setting) string {
	ofServer := on.kind == config.OfServer
	switch {
	case ofServer && s.name == minInSyncReplicas && on.name != "" && d.withELR:
		return "Broker-level min.insync.replicas cannot be altered while ELR is enabled."
	case ofServer && s.name == minInSyncReplicas && s.value == nil && d.withELR:
		return "Cluster-level min.insync.replicas cannot be removed while ELR is enabled."
	case ofServer && s.name == "cordoned.log.dirs" && !d.level.SupportsCordonedDirectories():
		return "The cordoned.log.dirs configuration value cannot be set because it requires metadata.version >= 4.3-IV0"
	case s.value != nil && len(*s.value) > maxConfigValue: // Kafka counts characters, and may then fail at the record
		return "The configuration value cannot be added because it exceeds the maximum value size of 32767 bytes."
	}
	return ""
}

// checkConfig returns why a resource cannot have the configuration that it gets with new values.
func (d *Draft) checkConfig(on configResource, settings []setting) apiError {
	invalid := func(message string) apiError { return apiError{kerr.InvalidRequest.Code, message} }
	switch {
	case on.kind == config.OfServer && on.name == "":
		return apiError{}
	case on.kind == config.OfServer:
		if id, err := javatext.ParseInt(on.name, 32); err != nil {
			return invalid("Unable to parse broker name as a base 10 number.")
		} else if id < 0 {
			return invalid("Invalid negative broker ID.")
		}
		return apiError{}
	case on.name == "" && on.kind == config.OfTopic:
		return invalid("Default topic resources are not allowed.")
	case on.name == "" && on.kind == config.OfGroup:
		return invalid("Default group resources are not allowed.")
	case on.name == "":
		return invalid("Subscription name can't be empty")
	case on.kind == config.OfTopic:
		if reason := metadata.CheckTopicName(on.name); reason != "" {
			return apiError{kerr.InvalidTopicException.Code, reason}
		}
	}
	had := maps.Collect(d.image.Configs(on.kind, on.name))
	has := maps.Clone(had)
	for _, s := range settings {
		delete(has, s.name)
		if s.value != nil {
			has[s.name] = *s.value
		}
	}
	bad, _ := errors.AsType[*config.InvalidError](d.running().Check(on.kind, had, has))
	switch {
	case bad == nil:
		return apiError{}
	case bad.Request:
		return invalid(bad.Message)
	}
	return apiError{kerr.InvalidConfig.Code, bad.Message}
}

// checkExists returns an error if there is no such topic or server.
func (d *Draft) checkExists(on configResource) apiError {
	switch {
	case on.kind == config.OfTopic:
		if _, ok := d.image.TopicByName(on.name); !ok {
			return apiErrorf(kerr.UnknownTopicOrPartition, "The topic '%s' does not exist.", on.name)
		}
	case on.kind == config.OfServer && on.name != "":
		id, _ := javatext.ParseInt(on.name, 32)
		if d.image.Broker(int32(id)) == nil && d.image.Controller(int32(id)) == nil &&
			!slices.Contains(d.cfg.StaticVoters, int32(id)) {
			return apiErrorf(kerr.BrokerIDNotRegistered, "No node with id %d found.", id)
		}
	}
	return apiError{}
}

// newTopicConfigs checks the configuration of a topic that is about to be created, and returns the records that set it.
// They belong behind the TopicRecord.
func (d *Draft) newTopicConfigs(name string, given []kmsg.CreateTopicsRequestTopicConfig) ([]record.Record, apiError) {
	if len(given) > maxItems {
		return nil, apiErrorf(kerr.PolicyViolation, "%d are too many configurations for a topic.", len(given))
	}
	var nulls []string
	values := map[string]*string{} // the last one of a name counts
	for _, s := range given {
		values[s.Name] = s.Value
		if s.Value == nil {
			nulls = append(nulls, s.Name)
		}
	}
	if nulls != nil {
		return nil, apiErrorf(kerr.InvalidConfig,
			"Null value not supported for topic configs: %s", strings.Join(nulls, ","))
	}
	var settings []setting
	for _, name := range slices.Sorted(maps.Keys(values)) {
		settings = append(settings, setting{name, values[name]})
	}
	if settings == nil {
		return nil, apiError{}
	}
	records, p := d.configRecords(configResource{config.OfTopic, name}, settings)
	return append(records, d.clearELR(records)...), p
}

// createdConfigs returns the configuration of a new topic for the CreateTopics response.
func (d *Draft) createdConfigs(given []kmsg.CreateTopicsRequestTopicConfig) []kmsg.CreateTopicsResponseTopicConfig {
	list := d.inherited.created
	if list == nil {
		for _, e := range d.node().Entries(config.OfTopic, nil) {
			list = append(list, kmsg.CreateTopicsResponseTopicConfig{Name: e.Name, Value: e.Value, Source: int8(e.Source)})
		}
		d.inherited.created = list
	}
	if len(given) > 0 {
		list = slices.Clone(list)
	}
	for _, s := range given {
		own := kmsg.CreateTopicsResponseTopicConfig{Name: s.Name, Value: s.Value, Source: int8(config.FromTopic)}
		at, ok := slices.BinarySearchFunc(list, s.Name, func(c kmsg.CreateTopicsResponseTopicConfig, name string) int {
			return strings.Compare(c.Name, name)
		})
		if ok {
			list[at] = own
		} else { // an internal one, which is shown only if it is set
			list = slices.Insert(list, at, own)
		}
	}
	return list
}

// topicConfig returns the value of a topic's configuration, without blanks around it: its own, else what it inherits
// from this node.
func (d *Draft) topicConfig(topic, name string) string {
	if v, ok := d.image.Config(config.OfTopic, topic, name); ok {
		return javatext.Trim(v)
	}
	v, ok := d.inherited.values[name]
	if !ok {
		v = javatext.Trim(d.node().TopicDefault(name))
		d.inherited.values[name] = v
	}
	return v
}

// inherited caches the defaults that topics inherit from this node. Each field is filled on first use.
type inherited struct {
	node    *config.Node                           // see Draft.node
	running *config.Node                           // see config.Node.Running
	values  map[string]string                      // trimmed, by the topic's key
	created []kmsg.CreateTopicsResponseTopicConfig // of a topic without a configuration of its own
}

func newInherited() *inherited { return &inherited{values: map[string]string{}} }

// node returns the configuration of this node, as the metadata and server.properties have it.
func (d *Draft) node() *config.Node {
	if d.inherited.node == nil {
		n := d.image.NodeConfig(d.cfg.NodeID, d.cfg.Settings)
		d.inherited.node = &n
	}
	return d.inherited.node
}

// running returns the configuration with which this node runs.
func (d *Draft) running() *config.Node {
	if d.inherited.running == nil {
		n := d.node().Running()
		d.inherited.running = &n
	}
	return d.inherited.running
}
