package apis

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/acl"
)

// resource is an entity that has configurations.
type resource struct {
	kind int8 // such as config.OfTopic, or ofLogger
	name string
}

// ofLogger is the resource type BROKER_LOGGER. Log levels are not in the metadata.
const ofLogger int8 = 8

// problem is the reason why an item of a request is refused. The zero value is none.
type problem struct {
	code    int16
	message string
}

// configChange handles one AlterConfigs or IncrementalAlterConfigs request, on a controller or a broker.
type configChange struct {
	from       client
	nodeID     int32
	request    *wire.Request
	root       RootLogger
	loggerOp   acl.Operation                                        // needed on the cluster to change log levels
	check      func(of resource) problem                            // whether the client may alter a resource
	checkValue func(of resource, name string, value string) problem // whether a setting may get a value
	decide     func(kmsg.Request) kmsg.Response                     // asks the active controller
}

func (c *configChange) legacy(q *kmsg.AlterConfigsRequest) kmsg.Response {
	left := *q
	var refused []kmsg.AlterConfigsResponseResource
	left.Resources, refused = alterable(q.Resources, func(r *kmsg.AlterConfigsRequestResource) (resource, problem) {
		r.Configs = lastOfEach(r.Configs, func(s *kmsg.AlterConfigsRequestResourceConfig) string { return s.Name })
		of := resource{int8(r.ResourceType), r.ResourceName}
		if of.kind == ofLogger {
			return of, problem{kerr.InvalidRequest.Code, "Unexpected resource type BROKER_LOGGER."}
		}
		refused := c.check(of)
		for _, s := range r.Configs {
			if refused.code == 0 && s.Value != nil {
				refused = c.checkValue(of, s.Name, *s.Value)
			}
		}
		return of, refused
	})
	return decideOn(c.decide, q, &left, func(r *kmsg.AlterConfigsResponse) {
		r.Resources = append(refused, r.Resources...)
	})
}

func (c *configChange) incremental(q *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
	left := *q
	var refused []kmsg.AlterConfigsResponseResource
	type item = kmsg.IncrementalAlterConfigsRequestResource
	left.Resources, refused = alterable(q.Resources, func(r *item) (resource, problem) {
		r.Configs = lastOfEach(r.Configs, func(s *kmsg.IncrementalAlterConfigsRequestResourceConfig) string { return s.Name })
		of := resource{int8(r.ResourceType), r.ResourceName}
		if of.kind == ofLogger {
			return of, c.loggers(r, q.ValidateOnly)
		}
		refused := c.check(of)
		for _, s := range r.Configs {
			adds := s.Op == kmsg.IncrementalAlterConfigOpSet || s.Op == kmsg.IncrementalAlterConfigOpAppend
			if refused.code == 0 && adds && s.Value != nil {
				refused = c.checkValue(of, s.Name, *s.Value)
			}
		}
		return of, refused
	})
	return decideOn(c.decide, q, &left, func(r *kmsg.IncrementalAlterConfigsResponse) {
		var first []kmsg.IncrementalAlterConfigsResponseResource
		for _, item := range refused {
			first = append(first, kmsg.IncrementalAlterConfigsResponseResource(item))
		}
		r.Resources = append(first, r.Resources...)
	})
}

// alterable returns the resources that go to the active controller, and the results of the others: duplicates, unknown
// types, loggers, and those that check refuses.
func alterable[R any](given []R, check func(*R) (resource, problem)) (
	left []R, refused []kmsg.AlterConfigsResponseResource,
) {
	refuse := func(of resource, p problem) {
		result := kmsg.AlterConfigsResponseResource{
			ErrorCode: p.code, ResourceType: kmsg.ConfigResourceType(of.kind), ResourceName: of.name,
		}
		if p.code != 0 {
			result.ErrorMessage = errorcode.Text(p.message)
		}
		refused = append(refused, result)
	}
	type checked struct {
		item   R
		of     resource
		denied problem
	}
	var known []checked
	for _, r := range given {
		switch of, denied := check(&r); {
		case !configurable(of.kind):
			why := fmt.Sprintf("Unknown resource type %d.", of.kind)
			refuse(of, problem{kerr.UnsupportedVersion.Code, why})
		case of.kind == ofLogger:
			refuse(of, denied)
		default:
			known = append(known, checked{r, of, denied})
		}
	}
	known, duplicates := distinct(known, func(c *checked) resource { return c.of })
	for _, of := range duplicates {
		refuse(of, problem{kerr.InvalidRequest.Code, "Duplicate resource."})
	}
	for _, c := range known {
		if c.denied.code != 0 {
			refuse(c.of, c.denied)
		} else {
			left = append(left, c.item)
		}
	}
	return left, refused
}

// lastOfEach keeps only the last setting of each name, as Kafka's maps do.
func lastOfEach[S any](settings []S, name func(*S) string) []S {
	seen := map[string]bool{}
	var last []S
	for i := range slices.Backward(settings) {
		if n := name(&settings[i]); !seen[n] {
			seen[n] = true
			last = append(last, settings[i])
		}
	}
	slices.Reverse(last)
	return last
}

// newConfigChange returns the controller's checks. For a forwarded request, the broker has already checked the
// directories to cordon.
func (c *Controller) newConfigChange(ctx context.Context, from client, forwarded bool) *configChange {
	return &configChange{
		from: from, nodeID: c.Config.NodeID, loggerOp: acl.ClusterAction, request: RequestOf(ctx), root: c.Root,
		check: func(of resource) problem { return from.authorizeConfigs(acl.AlterConfigs, of) },
		checkValue: func(of resource, name, value string) problem {
			if forwarded || of.kind != config.OfServer || name != cordonedDirectories ||
				!from.Image.MetadataVersion().SupportsCordonedDirectories() {
				return problem{}
			}
			current, _ := from.Image.Config(config.OfServer, of.name, name)
			return checkCordoned(value, directories(current), "When updating cordoned.log.dirs via controllers,  "+
				"the new value must be a subset of the current configuration value.")
		},
		decide: func(q kmsg.Request) kmsg.Response { return c.decide(ctx, q) },
	}
}

// newConfigChange returns the broker's checks. They cover only broker configurations.
func (b *Broker) newConfigChange(ctx context.Context, from client, r *wire.Request) *configChange {
	return &configChange{
		from: from, nodeID: b.Config.NodeID, loggerOp: acl.AlterConfigs, request: r, root: b.Root,
		check: func(of resource) problem {
			if of.kind != config.OfServer {
				return problem{}
			}
			refused := from.authorizeConfigs(acl.AlterConfigs, of)
			if refused.code == 0 && of.name != "" {
				refused = checkNodeID(b.Config.NodeID, of.name, "Unexpected broker id, expected %d, but received %s")
			}
			return refused
		},
		checkValue: func(of resource, name, value string) problem {
			if of.kind != config.OfServer || name != cordonedDirectories {
				return problem{}
			}
			allowed := slices.Concat(b.Config.LogDirs, []string{"*"})
			return checkCordoned(value, allowed, "Only entries of log.dirs can be cordoned.")
		},
		decide: func(q kmsg.Request) kmsg.Response {
			left := *r
			left.Body = q
			return b.Forward(ctx, &left)
		},
	}
}

const cordonedDirectories = "cordoned.log.dirs"

// checkCordoned refuses to cordon directories that are not in may. Only a broker knows its directories (KIP-1066).
func checkCordoned(value string, may []string, why string) problem {
	if strings.TrimSpace(value) != "" &&
		slices.ContainsFunc(directories(value), func(d string) bool { return !slices.Contains(may, d) }) {
		return problem{kerr.InvalidConfig.Code, why}
	}
	return problem{}
}

func directories(list string) []string {
	all := strings.Split(list, ",")
	for i := range all {
		all[i] = strings.TrimSpace(all[i])
	}
	return all
}

// checkNodeID refuses a resource name that is not this node's id. wrong is a format for the id and the name.
func checkNodeID(node int32, name, wrong string) problem {
	id, err := strconv.ParseInt(name, 10, 32)
	switch {
	case err != nil:
		return problem{kerr.InvalidRequest.Code, "Node id must be an integer, but it is: " + name}
	case int32(id) != node:
		return problem{kerr.InvalidRequest.Code, fmt.Sprintf(wrong, node, name)}
	}
	return problem{}
}
