package controller

import (
	"log/slog"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/scram"
)

// Event describes a decision for the log. It has no secrets. docs/monitoring.md lists the messages.
type Event struct {
	Level   slog.Level
	Message string
	Attrs   []slog.Attr
}

// Events returns what to log once the draft is committed.
func (d *Draft) Events() []Event { return append(d.events, d.partitionEvents()...) }

func (d *Draft) report(level slog.Level, message string, attrs ...slog.Attr) {
	d.events = append(d.events, Event{level, message, attrs})
}

func (d *Draft) reportBroker(level slog.Level, message string, b *metadata.Broker, attrs ...slog.Attr) {
	identity := []slog.Attr{slog.Int("broker", int(b.ID)), slog.Int64("brokerEpoch", b.Epoch)}
	d.report(level, message, append(identity, attrs...)...)
}

func because(reason string) slog.Attr { return slog.String("reason", reason) }

// TextAttr is slog.String for a text that a client chose, and that may have 32 KiB.
func TextAttr(key, text string) slog.Attr {
	const maxBytes = 512
	if len(text) > maxBytes {
		text = strings.ToValidUTF8(text[:maxBytes], "") + "…"
	}
	return slog.String(key, text)
}

// reportRecord reports a record if it is a decision by itself.
func (d *Draft) reportRecord(r record.Record) {
	switch r := r.(type) {
	case *record.Config:
		d.reportConfig(r)
	case *record.UserScramCredential:
		d.report(slog.LevelInfo, "SCRAM credential set", credentialAttrs(r.Name, r.Mechanism)...)
	case *record.RemoveUserScramCredential:
		d.report(slog.LevelInfo, "SCRAM credential deleted", credentialAttrs(r.Name, r.Mechanism)...)
	case *record.ClientQuota:
		d.reportQuota(r)
	case *record.FeatureLevel:
		d.reportFeature(r.Name, d.image.FeatureLevel(r.Name), r.FeatureLevel)
	}
}

func (d *Draft) reportConfig(r *record.Config) {
	kind, name := r.ResourceType, r.Name
	attrs := []slog.Attr{
		slog.String("resourceType", kmsg.ConfigResourceType(kind).String()), TextAttr("resource", r.ResourceName),
		TextAttr("name", name),
	}
	switch {
	case r.Value == nil:
		d.report(slog.LevelInfo, "Configuration deleted", attrs...)
	case config.Sensitive(kind, name):
		d.report(slog.LevelInfo, "Configuration set", append(attrs, slog.String("value", "[hidden]"))...)
	default:
		d.report(slog.LevelInfo, "Configuration set", append(attrs, TextAttr("value", *r.Value))...)
	}
}

func credentialAttrs(user string, mechanism int8) []slog.Attr {
	return []slog.Attr{TextAttr("user", user), slog.String("mechanism", scram.Name(mechanism))}
}

func (d *Draft) reportQuota(r *record.ClientQuota) {
	var attrs []slog.Attr
	for _, part := range r.Entity {
		name := "<default>"
		if part.EntityName != nil {
			name = *part.EntityName
		}
		attrs = append(attrs, TextAttr(part.EntityType, name))
	}
	attrs = append(attrs, slog.String("name", r.Key))
	if r.Remove {
		d.report(slog.LevelInfo, "Quota deleted", attrs...)
	} else {
		d.report(slog.LevelInfo, "Quota set", append(attrs, slog.Float64("value", r.Value))...)
	}
}

func (d *Draft) reportFeature(name string, from, to int16) {
	if from != to {
		d.report(slog.LevelInfo, "Feature level changed",
			slog.String("feature", name), slog.Int("from", int(from)), slog.Int("to", int(to)))
	}
}

func (d *Draft) reportACL(message string, a *metadata.ACL) {
	d.report(slog.LevelInfo, message,
		slog.String("permission", kmsg.ACLPermissionType(a.Permission).String()),
		TextAttr("for", a.Principal), TextAttr("host", a.Host),
		slog.String("operation", kmsg.ACLOperation(a.Operation).String()),
		slog.String("resourceType", kmsg.ACLResourceType(a.ResourceType).String()),
		slog.String("pattern", kmsg.ACLResourcePatternType(a.Pattern).String()), TextAttr("resource", a.Resource))
}

var refusalReasons = map[int16]string{
	kerr.InconsistentClusterID.Code:       "it has another cluster id",
	kerr.DuplicateBrokerRegistration.Code: "another process with this node.id has a session that has not expired",
	kerr.BrokerIDNotRegistered.Code:       "it is migrating from ZooKeeper",
	kerr.UnsupportedVersion.Code:          "it does not support the finalized feature levels",
	kerr.InvalidRegistration.Code:         "a listener, feature or log directory is invalid, or not its own",
}

// Refusal returns the event of a response that refuses a registration. There is no draft then.
func Refusal(q kmsg.Request, response kmsg.Response) (e Event, ok bool) {
	broker, isBroker := q.(*kmsg.BrokerRegistrationRequest)
	if !isBroker && q.Key() != int16(kmsg.ControllerRegistration) {
		return Event{}, false
	}
	switch code := errorcode.Of(response); {
	case code == kerr.PolicyViolation.Code:
		return Event{slog.LevelWarn, "Registrations refused", []slog.Attr{because(RegistrationLimits)}}, true
	case code != 0 && isBroker:
		return Event{slog.LevelWarn, "Broker refused", []slog.Attr{
			slog.Int("broker", int(broker.BrokerID)), slog.String("error", errorcode.Name(code)), because(refusalReasons[code]),
		}}, true
	}
	return Event{}, false
}
