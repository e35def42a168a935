package controller

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// message formats the text of a nullable field, which Kafka's responses leave empty rather than null.
func message(format string, args ...any) *string {
	return errorcode.Text(fmt.Sprintf(format, args...))
}

// refusef returns the response that refuses a whole request with a message.
func refusef(q kmsg.Request, e *kerr.Error, format string, args ...any) kmsg.Response {
	return errorcode.Response(q, e.Code, fmt.Sprintf(format, args...))
}

// registerController decides about a ControllerRegistrationRequest (KIP-919): the newest registration counts. The
// controller's feature ranges are not checked, because the controller may be waiting for an upgrade.
func (c *Controller) registerController(
	nextOffset raft.Offset, q *kmsg.ControllerRegistrationRequest,
) (*Draft, kmsg.Response) {
	resp := q.ResponseKind().(*kmsg.ControllerRegistrationResponse)
	if !c.image.MetadataVersion().SupportsControllerRegistration() {
		return nil, refusef(q, kerr.UnsupportedVersion, "The version of API is not supported.")
	}
	r := &metadata.Controller{ID: q.ControllerID, IncarnationID: q.IncarnationID, ReadyForZooKeeper: q.ZkMigrationReady}
	for _, l := range q.Listeners {
		// Unlike Kafka: there such a request makes the active controller resign with an error.
		if !validEndpoint(l.Host, l.Port, l.SecurityProtocol) {
			return nil, refusef(q, kerr.InvalidRequest, "Listener %q has no valid endpoint: %s:%d, security protocol %d.",
				l.Name, l.Host, l.Port, l.SecurityProtocol)
		}
		r.Endpoints = append(r.Endpoints, metadata.Endpoint{
			Name: l.Name, Host: l.Host, Port: l.Port, SecurityProtocol: l.SecurityProtocol,
		})
	}
	for _, f := range q.Features {
		r.Features = append(r.Features, features.Range{
			Name: f.Name, Min: f.MinSupportedVersion, Max: f.MaxSupportedVersion,
		})
	}
	if !validNodeText(r.Endpoints, r.Features) {
		return nil, errorcode.Response(q, invalidText.code, invalidText.message)
	}
	newObserver := c.image.Controller(r.ID) == nil && !c.isVoter(r.ID)
	tooMany := newObserver && len(c.image.Controllers())+len(c.image.Tombstones()) >= maxControllers
	if sizeOf(r.Endpoints, r.Features) > maxRegistrationBytes || tooMany {
		return nil, refusef(q, kerr.PolicyViolation, "A limit was reached: %s.", RegistrationLimits)
	}
	if old := c.image.Controller(r.ID); old != nil {
		r.Features = keepPending(old.Features, r.Features)
	}
	resp.ErrorMessage = message("")
	return c.Draft(nextOffset, []record.Record{r.Record()}), resp
}

// unregisterController decides about an UnregisterControllerRequest. A controller that still runs registers again.
func (c *Controller) unregisterController(
	nextOffset raft.Offset, q *kmsg.UnregisterControllerRequest,
) (*Draft, kmsg.Response) {
	resp := q.ResponseKind().(*kmsg.UnregisterControllerResponse)
	resp.ErrorMessage = message("")
	canDelete := c.image.MetadataVersion().SupportsControllerUnregistration()
	switch {
	case q.ControllerID == c.cfg.NodeID:
		return nil, refusef(q, kerr.InvalidRequest, "Controller cannot unregister itself while it is active.")
	case !canDelete && c.image.Controller(q.ControllerID) != nil && !c.isVoter(q.ControllerID):
		tombstone := metadata.Controller{ID: q.ControllerID, IncarnationID: metadata.TombstoneID, Features: c.cfg.Supported}
		return c.Draft(nextOffset, []record.Record{tombstone.Record()}), resp
	case !canDelete:
		return nil, refusef(q, kerr.UnsupportedVersion,
			"The current MetadataVersion is too old to support controller unregistration.")
	case c.image.Controller(q.ControllerID) == nil:
		return nil, refusef(q, kerr.ControllerIDNotRegistered,
			"Controller ID %d is not currently registered.", q.ControllerID)
	}
	return c.Draft(nextOffset, []record.Record{&record.UnregisterController{ControllerID: q.ControllerID}}), resp
}

func (c *Controller) isRegistered(id int32) bool {
	r := c.image.Controller(id)
	return r != nil && !r.IsTombstone()
}

// deleteTombstones returns the records that follow a level with UnregisterControllerRecord.
func (c *Controller) deleteTombstones() (records []record.Record) {
	for _, r := range c.image.Tombstones() {
		records = append(records, &record.UnregisterController{ControllerID: r.ID})
	}
	return records
}
