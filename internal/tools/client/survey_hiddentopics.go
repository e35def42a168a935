package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/remote"
)

// mayHideTopics returns why the visible topics may not be all, with a fix, or "". A broker silently leaves out the
// topics that the user may not describe, but refuses one that is named. So this names every topic that could be hidden.
func (s *surveyor) mayHideTopics(
	ctx context.Context, broker Node, visible []kmsg.MetadataResponseTopic,
) (why string, err error) {
	acls, refusal, err := s.askTopicACLs(ctx, broker)
	if err != nil || errors.Is(refusal, kerr.SecurityDisabled) {
		return "", err
	}
	unused := "kstorage-probe-" + kafkaid.String(s.cluster.options.InstanceID)
	suspects := map[string]string{unused: "*"} // the pattern that each name stands for
	for _, r := range acls {
		if r.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed {
			suspects[r.ResourceName+unused] = r.ResourceName + "*"
		} else if r.ResourceName != "*" {
			suspects[r.ResourceName] = r.ResourceName
		}
	}
	if refusal != nil { // some authorizers keep their rules elsewhere
		stored, err := s.askStoredTopics(ctx)
		if err != nil {
			return fmt.Sprintf("this client cannot list the ACLs (%s), and %v; give its user DESCRIBE on the cluster, "+
				"and access to every broker", reasons(refusal), err), nil
		}
		for _, name := range stored {
			suspects[name] = name
		}
	}
	for _, t := range visible {
		if t.Topic != nil {
			delete(suspects, *t.Topic)
		}
	}
	for names := range slices.Chunk(slices.Sorted(maps.Keys(suspects)), topicsPerRequest) {
		response, err := s.askMetadata(ctx, broker, names...)
		if err != nil {
			return "", err
		}
		for _, t := range response.Topics {
			if t.ErrorCode == kerr.TopicAuthorizationFailed.Code && t.Topic != nil {
				return fmt.Sprintf("the user of this client may not describe %q; give it the DESCRIBE permission on all "+
					"topics", suspects[*t.Topic]), nil
			}
		}
	}
	return "", nil
}

// askTopicACLs returns the ACLs of topics, or why the broker does not list them.
func (s *surveyor) askTopicACLs(
	ctx context.Context, broker Node,
) (acls []kmsg.DescribeACLsResponseResource, refusal, err error) {
	request := kmsg.NewPtrDescribeACLsRequest()
	request.ResourceType = kmsg.ACLResourceTypeTopic
	request.ResourcePatternType = kmsg.ACLResourcePatternTypeAny
	request.Operation = kmsg.ACLOperationAny
	request.PermissionType = kmsg.ACLPermissionTypeAny
	r, err := ask[*kmsg.DescribeACLsResponse](ctx, s.cluster, broker, request)
	if errors.Is(err, wire.ErrUnsupported) {
		return nil, err, nil
	}
	if err != nil {
		return nil, nil, err
	}
	return r.Resources, remote.RefusalOf(r), nil
}

// askStoredTopics returns the topics in the log directories of the brokers that the verdict is about. DescribeLogDirs
// needs a permission on the cluster only, so no rule about topics hides one there.
func (s *surveyor) askStoredTopics(ctx context.Context) ([]string, error) {
	if s.ExpectGone != nil {
		return nil, fmt.Errorf("node %d cannot be asked for its topics", *s.ExpectGone)
	}
	var brokers []Node
	for _, id := range slices.Sorted(maps.Keys(s.addresses)) {
		matters := s.Stopping == nil || *s.Stopping == id
		if matters && s.view.Node(id).Unfenced.IsYes() { // a fenced broker leads nothing, and is unhealthy anyway
			brokers = append(brokers, s.addresses[id][0])
		}
	}
	ctx, cancel := context.WithTimeout(ctx, s.timeFor(nodeTimeout))
	defer cancel()
	names := make([][]string, len(brokers))
	errs := make([]error, len(brokers))
	var requests sync.WaitGroup
	for i, broker := range brokers {
		requests.Go(func() { names[i], errs[i] = s.askLogDirs(ctx, broker) })
	}
	requests.Wait()
	for i, err := range errs {
		if err != nil {
			return nil, fmt.Errorf("broker %d does not list its log directories (%s)", brokers[i].ID, reasons(err))
		}
	}
	return slices.Concat(names...), nil
}

func (s *surveyor) askLogDirs(ctx context.Context, broker Node) (topics []string, err error) {
	// A connection of its own: a timeout must not break the one on which a broker has shown that it has caught up.
	client := s.cluster.connections.open(broker)
	defer client.Close()
	r, err := remote.Query[*kmsg.DescribeLogDirsResponse](ctx, client, kmsg.NewPtrDescribeLogDirsRequest())
	if err != nil {
		return nil, remote.Classify(err)
	}
	if len(r.Dirs) == 0 { // this is how a broker refuses in the versions that have no error code
		return nil, errors.New("the response is empty")
	}
	for _, dir := range r.Dirs {
		if err := remote.Refuse(kmsg.DescribeLogDirs, dir.ErrorCode, nil); err != nil {
			return nil, fmt.Errorf("%s: %w", dir.Dir, err)
		}
		for _, t := range dir.Topics {
			topics = append(topics, t.Topic)
		}
	}
	return topics, nil
}
