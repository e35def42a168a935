package controller

import (
	"log/slog"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/base/nullable"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

// registerBroker decides about a BrokerRegistrationRequest. The epoch of a new incarnation is the offset of the first
// record that the registration adds.
func (c *Controller) registerBroker(
	now raft.Millis, nextOffset raft.Offset, q *kmsg.BrokerRegistrationRequest,
) (*Draft, kmsg.Response) {
	d := c.draft(nextOffset)
	b := &metadata.Broker{
		ID:            q.BrokerID,
		Epoch:         int64(nextOffset),
		IncarnationID: q.IncarnationID,
		Rack:          q.Rack,
		Fenced:        true,
		Features:      claims(q.Features),
	}
	for _, l := range q.Listeners {
		b.Endpoints = append(b.Endpoints, metadata.Endpoint{
			Name: l.Name, Host: l.Host, Port: l.Port, SecurityProtocol: l.SecurityProtocol,
		})
	}
	if d.level.SupportsDirectoryAssignment() {
		b.LogDirs = directories(q.LogDirs)
	}
	rack := nullable.EmptyIfNull(b.Rack)
	size := sizeOf(b.Endpoints, b.Features) + 16*len(b.LogDirs) + len(rack)
	if size > maxRegistrationBytes { // first, because the other checks would take long
		return nil, errorcode.Response(q, kerr.PolicyViolation.Code, "")
	}
	if !validNodeText(b.Endpoints, b.Features) || !validText(rack) {
		return nil, errorcode.Response(q, kerr.InvalidRegistration.Code, "")
	}
	old := c.image.Broker(q.BrokerID)
	if code := c.checkRegistration(now, q, old, d.level); code != 0 {
		return nil, errorcode.Response(q, code, "")
	}
	var gone *metadata.Broker
	if old == nil {
		var ok bool
		gone, ok = c.makeRoom(now)
		if !ok {
			return nil, errorcode.Response(q, kerr.PolicyViolation.Code, "")
		}
	} else {
		b.Features = keepPending(old.Features, b.Features)
	}
	switch {
	case old != nil && old.IncarnationID == b.IncarnationID:
		b.Epoch, b.Fenced, b.InControlledShutdown = old.Epoch, old.Fenced, old.InControlledShutdown
	case old != nil && old.Epoch == q.PreviousBrokerEpoch:
		// After a clean shutdown, a broker sends the epoch of its last run. With any other epoch, it may have lost unsynced
		// records. Below version 3 of the request, the field is always -1.
		d.removeFromISRs(b.ID, false, inSync(b.ID))
	default:
		d.distrust(b.ID)
	}
	d.add(b.Record(d.level))
	d.reportBroker(slog.LevelInfo, "Broker registered", b, because(registrationReason(old, q)))
	if gone != nil {
		d.unregister(gone, "too many brokers are registered")
	}
	resp := q.ResponseKind().(*kmsg.BrokerRegistrationResponse)
	resp.BrokerEpoch = b.Epoch
	return d, resp
}

func registrationReason(old *metadata.Broker, q *kmsg.BrokerRegistrationRequest) string {
	switch {
	case old == nil:
		return "new broker"
	case old.IncarnationID == q.IncarnationID:
		return "same process"
	case old.Epoch == q.PreviousBrokerEpoch:
		return "restart after a clean shutdown"
	}
	return "restart"
}

// checkRegistration returns the error code that refuses a registration, or 0. The order of the checks is Kafka's.
func (c *Controller) checkRegistration(
	now raft.Millis, q *kmsg.BrokerRegistrationRequest, old *metadata.Broker, level features.MetadataVersion,
) int16 {
	s, ok := c.sessions[q.BrokerID]
	switch {
	case c.ClusterID() == "" || q.ClusterID != c.ClusterID():
		return kerr.InconsistentClusterID.Code
	case old != nil && old.IncarnationID != q.IncarnationID && ok && c.live(s, now) && !s.replaceable:
		return kerr.DuplicateBrokerRegistration.Code
	case q.IsMigratingZkBroker:
		return kerr.BrokerIDNotRegistered.Code
	case level.SupportsDirectoryAssignment() && !c.validDirectories(q, old):
		return kerr.InvalidRegistration.Code
	}
	if code := c.checkBrokerFeatures(claims(q.Features)); code != 0 {
		return code
	}
	names := map[string]bool{}
	for _, l := range q.Listeners {
		// Unlike Kafka: there such a request makes the active controller resign with an error.
		if names[l.Name] || !validEndpoint(l.Host, l.Port, l.SecurityProtocol) {
			return kerr.InvalidRegistration.Code
		}
		names[l.Name] = true
	}
	return 0
}

// validEndpoint reports whether a record may have the endpoint.
func validEndpoint(host string, port uint16, securityProtocol int16) bool {
	return host != "" && port != 0 && securityProtocol >= 0 && securityProtocol <= 3
}

// validDirectories reports whether a broker has log directories, all with distinct ids that no other broker uses.
func (c *Controller) validDirectories(q *kmsg.BrokerRegistrationRequest, old *metadata.Broker) bool {
	if len(q.LogDirs) == 0 {
		return false
	}
	seen := map[uuid.UUID]bool{}
	for _, dir := range q.LogDirs {
		if seen[dir] || kafkaid.Reserved(dir) {
			return false
		}
		seen[dir] = true
	}
	isNew := func(dir [16]byte) bool { return old == nil || !slices.Contains(old.LogDirs, uuid.UUID(dir)) }
	if !slices.ContainsFunc(q.LogDirs, isNew) {
		return true // no other broker can have registered with them since, so a restart needs no scan of all brokers
	}
	taken := func(b *metadata.Broker) bool {
		return b.ID != q.BrokerID && slices.ContainsFunc(b.LogDirs, func(dir uuid.UUID) bool { return seen[dir] })
	}
	return !slices.ContainsFunc(c.image.Brokers(), taken)
}

// checkBrokerFeatures returns the error code that refuses a broker's feature ranges, or 0 if they include all finalized
// levels. A broker supports a feature that it does not name only at level 0.
func (c *Controller) checkBrokerFeatures(ranges []features.Range) int16 {
	named := map[string]bool{}
	for _, r := range ranges {
		if !features.Supports(ranges, features.Level{Name: r.Name, Level: c.finalized(r.Name)}) {
			return kerr.UnsupportedVersion.Code
		}
		named[r.Name] = true
	}
	if !named[features.MetadataVersionName] {
		return kerr.InvalidRegistration.Code
	}
	for _, l := range c.image.FinalizedFeatures() {
		if !named[l.Name] {
			return kerr.UnsupportedVersion.Code
		}
	}
	if c.kraftVersion != 0 && !named[features.KRaftVersionName] {
		return kerr.UnsupportedVersion.Code
	}
	return 0
}

// unregisterBroker decides about an UnregisterBrokerRequest. A broker that still runs is refused from then on.
func (c *Controller) unregisterBroker(
	nextOffset raft.Offset, q *kmsg.UnregisterBrokerRequest,
) (*Draft, kmsg.Response) {
	resp := q.ResponseKind().(*kmsg.UnregisterBrokerResponse)
	b := c.image.Broker(q.BrokerID)
	if b == nil {
		return nil, refusef(q, kerr.BrokerIDNotRegistered, "Broker ID %d is not currently registered", q.BrokerID)
	}
	resp.ErrorMessage = message("")
	d := c.draft(nextOffset)
	d.removeFromISRs(b.ID, false, inSyncOrEligible(b.ID))
	d.unregister(b, "requested")
	return d, resp
}

// claims returns the ranges of levels with which a broker registers.
func claims(list []kmsg.BrokerRegistrationRequestFeature) []features.Range {
	var ranges []features.Range
	for _, f := range list {
		ranges = append(ranges, features.Range{Name: f.Name, Min: f.MinSupportedVersion, Max: f.MaxSupportedVersion})
	}
	return ranges
}

func directories(ids [][16]byte) []uuid.UUID {
	list := make([]uuid.UUID, len(ids))
	for i, id := range ids {
		list[i] = id
	}
	return list
}
