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

// registerController decides about a ControllerRegistrationRequest (KIP-919): the newest registration counts. The
// controller's feature ranges are not checked, because the controller may be waiting for an upgrade.
func (c *Controller) registerController(
	nextOffset raft.Offset, q *kmsg.ControllerRegistrationRequest,
) (*Draft, kmsg.Response) {
	resp := q.ResponseKind().(*kmsg.ControllerRegistrationResponse)
	if !c.image.MetadataVersion().SupportsControllerRegistration() {
		resp.ErrorCode = kerr.UnsupportedVersion.Code
		resp.ErrorMessage = message("The version of API is not supported.")
		return nil, resp
	}
	r := &metadata.Controller{ID: q.ControllerID, IncarnationID: q.IncarnationID, ReadyForZooKeeper: q.ZkMigrationReady}
	for _, l := range q.Listeners {
		// Unlike Kafka: there such a request makes the active controller resign with an error.
		if !validEndpoint(l.Host, l.Port, l.SecurityProtocol) {
			resp.ErrorCode = kerr.InvalidRequest.Code
			resp.ErrorMessage = message("Listener %q has no valid endpoint: %s:%d, security protocol %d.",
				l.Name, l.Host, l.Port, l.SecurityProtocol)
			return nil, resp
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
		resp.ErrorCode, resp.ErrorMessage = invalidText.code, invalidText.text()
		return nil, resp
	}
	newObserver := c.image.Controller(r.ID) == nil && !c.isVoter(r.ID)
	tooMany := newObserver && len(c.image.Controllers())+len(c.image.Tombstones()) >= maxControllers
	if sizeOf(r.Endpoints, r.Features) > maxRegistrationBytes || tooMany {
		resp.ErrorCode = kerr.PolicyViolation.Code
		resp.ErrorMessage = message("A limit was reached: %s.", RegistrationLimits)
		return nil, resp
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
	canDelete := c.image.MetadataVersion().SupportsControllerUnregistration()
	switch {
	case q.ControllerID == c.cfg.NodeID:
		resp.ErrorCode = kerr.InvalidRequest.Code
		resp.ErrorMessage = message("Controller cannot unregister itself while it is active.")
	case !canDelete && c.image.Controller(q.ControllerID) != nil && !c.isVoter(q.ControllerID):
		resp.ErrorMessage = message("")
		tombstone := metadata.Controller{ID: q.ControllerID, IncarnationID: metadata.TombstoneID, Features: c.cfg.Supported}
		return c.Draft(nextOffset, []record.Record{tombstone.Record()}), resp
	case !canDelete:
		resp.ErrorCode = kerr.UnsupportedVersion.Code
		resp.ErrorMessage = message("The current MetadataVersion is too old to support controller unregistration.")
	case c.image.Controller(q.ControllerID) == nil:
		resp.ErrorCode = kerr.ControllerIDNotRegistered.Code
		resp.ErrorMessage = message("Controller ID %d is not currently registered.", q.ControllerID)
	default:
		resp.ErrorMessage = message("")
		return c.Draft(nextOffset, []record.Record{unregistration(q.ControllerID)}), resp
	}
	return nil, resp
}

func (c *Controller) isRegistered(id int32) bool {
	r := c.image.Controller(id)
	return r != nil && !r.IsTombstone()
}

// deleteTombstones returns the records that follow a level with UnregisterControllerRecord.
func (c *Controller) deleteTombstones() (records []record.Record) {
	for _, r := range c.image.Tombstones() {
		records = append(records, unregistration(r.ID))
	}
	return records
}

func unregistration(id int32) record.Record {
	return &record.UnregisterController{ControllerID: id}
}
