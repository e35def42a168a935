package apis

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/javatext"
	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/responsesize"
	"kstorage/internal/server/acl"
)

// maxDescribed limits the configurations that one request reads. It is enough for 14,000 topics. A request can name the
// same resource a million times.
const maxDescribed = 500_000

// describeConfigs returns the configurations as they apply on this node. file is its server.properties. Unlike Kafka:
// the response has no documentation of the settings.
func describeConfigs(c client, file *config.Config, root RootLogger, q *kmsg.DescribeConfigsRequest) kmsg.Response {
	for _, r := range q.Resources {
		if !configurable(int8(r.ResourceType)) {
			return errorcode.Response(q, kerr.InvalidRequest.Code, kerr.InvalidRequest.Description)
		}
	}
	resp := q.ResponseKind().(*kmsg.DescribeConfigsResponse)
	node := c.Image.NodeConfig(file.NodeID, file).Running()
	described := 0
	var size responsesize.Counter
	for _, r := range q.Resources {
		of := resource{int8(r.ResourceType), r.ResourceName}
		result := kmsg.DescribeConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
		refused := c.authorizeConfigs(acl.DescribeConfigs, of)
		if refused.code == 0 {
			refused = checkDescribable(c.Image, file.NodeID, of)
		}
		result.ErrorCode, result.ErrorMessage = refused.code, errorcode.Text(refused.message)
		var entries []config.Entry
		switch {
		case refused.code != 0:
		case of.kind == ofLogger:
			result.Configs = root.describe(r.ConfigNames)
		case of.kind != config.OfServer:
			entries = node.Entries(of.kind, maps.Collect(c.Image.Configs(of.kind, of.name)))
		case of.name == "":
			entries = node.ForAll()
		default:
			entries = node.Settings()
		}
		described += len(entries)
		if described > maxDescribed {
			return errorcode.Response(q, kerr.PolicyViolation.Code, "These resources have too many configurations.")
		}
		for _, e := range entries {
			if len(r.ConfigNames) == 0 || slices.Contains(r.ConfigNames, e.Name) {
				result.Configs = append(result.Configs, describe(node, e, q.IncludeSynonyms))
			}
		}
		size.Add(&result)
		if size.Exceeded() {
			return responsesize.Refuse(q)
		}
		if c.postponed(&size) {
			return nil
		}
		resp.Resources = append(resp.Resources, result)
	}
	return resp
}

// checkDescribable returns why this node cannot describe a resource, if it cannot.
func checkDescribable(image *metadata.Image, node int32, of resource) problem {
	invalid := func(format string, args ...any) problem {
		return problem{kerr.InvalidRequest.Code, fmt.Sprintf(format, args...)}
	}
	switch of.kind {
	case config.OfTopic:
		if why := metadata.CheckTopicName(of.name); why != "" {
			return problem{kerr.InvalidTopicException.Code, why}
		}
		if _, ok := image.TopicByName(of.name); !ok {
			return problem{code: kerr.UnknownTopicOrPartition.Code}
		}
	case config.OfServer, ofLogger:
		id, err := javatext.ParseInt(of.name, 32)
		switch {
		case of.name == "" && of.kind == config.OfServer:
		case of.name == "":
			return invalid("Broker id must not be empty")
		case err != nil:
			return invalid("Broker id must be an integer, but it is: %s", of.name)
		case int32(id) != node && of.kind == config.OfServer:
			return invalid("Unexpected broker id, expected %d or empty string, but received %s", node, of.name)
		case int32(id) != node:
			return invalid("Unexpected broker id, expected %d but received %s", node, of.name)
		}
	case config.OfClientMetrics:
		if of.name == "" {
			return invalid("Client metrics subscription name must not be empty")
		}
	case config.OfGroup:
		if of.name == "" {
			return invalid("Group name must not be empty")
		}
	}
	return problem{}
}

func describe(node config.Node, e config.Entry, withSynonyms bool) kmsg.DescribeConfigsResponseResourceConfig {
	c := kmsg.NewDescribeConfigsResponseResourceConfig()
	c.Name, c.Value, c.ConfigType = e.Name, e.Value, kmsg.ConfigType(e.Type)
	c.ReadOnly, c.IsSensitive = e.ReadOnly, e.Secret
	c.Source = kmsg.ConfigSource(config.FromDefault)
	for i, s := range node.Synonyms(e) {
		if i == 0 { // Kafka looks only here for the source
			c.Source = kmsg.ConfigSource(s.Source)
		}
		if withSynonyms {
			synonym := kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{Name: s.Name, Source: kmsg.ConfigSource(s.Source)}
			if !e.Secret {
				synonym.Value = &s.Value
			}
			c.ConfigSynonyms = append(c.ConfigSynonyms, synonym)
		}
	}
	return c
}

func configurable(kind int8) bool {
	return slices.Contains([]int8{config.OfTopic, config.OfServer, ofLogger, config.OfClientMetrics, config.OfGroup}, kind)
}
