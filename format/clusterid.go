package format

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"kstorage/features"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/base/shell"
	"kstorage/internal/config/javaprops"
	"kstorage/internal/storage/logdir"
	"kstorage/metaprops"
)

// The cluster id is optional (KIP-1262). This file has the steps that decide about it, in the order in which they run.
// Two other choices follow from their result: without an id, resolveLevels defaults to features.KIP1262, and
// propertiesVersion chooses version 2 of meta.properties.

// NewClusterID returns a random id for a new cluster, as kafka-storage random-uuid does.
func NewClusterID() string {
	id, _ := kafkaid.New(rand.Reader) // that reader never fails
	return kafkaid.String(id)
}

// checkClusterID refuses ids that are a mistake. Unlike Kafka, whose servers run with them.
func (p *planner) checkClusterID() error {
	if p.options.ClusterID == nil {
		return nil
	}
	id := *p.options.ClusterID
	switch {
	case id == "":
		return refuse(EmptyClusterID, "the cluster id is empty")
	case p.options.ExactClusterID: // its cluster exists
	case strings.TrimFunc(id, blankOrControl) != id:
		return refuse(BadClusterID, "the cluster id %q begins or ends with white space or a control character", id)
	case !utf8.ValidString(id):
		return refuse(BadClusterID, "the cluster id %q is not valid UTF-8", id)
	}
	return nil
}

func blankOrControl(r rune) bool { return r <= ' ' || (r >= 0x7f && r <= 0xa0) }

// chooseClusterID takes the id in the files, or else the given one, or else none. Formatted directories that lack an id
// may get the given one too. If only some of them lack it, an earlier run was interrupted.
func (p *planner) chooseClusterID() error {
	p.known, _ = p.ensemble.ClusterID()
	p.ClusterID = p.known
	switch lacking := unidentified(p.ensemble); {
	case len(lacking) == 0:
		p.takeClusterID(nil)
	case !p.options.Controller:
		p.identifyBroker(lacking)
	case p.options.ClusterID != nil:
		p.obstacle = p.checkLogCanTakeID(p.ensemble)
		if p.known != "" || p.obstacle == "" {
			p.takeClusterID(lacking)
		}
	}
	return nil
}

// takeClusterID plans the given cluster id, if there is one, for the new directories and for those that lack an id.
func (p *planner) takeClusterID(lacking []string) {
	if p.options.ClusterID == nil {
		return
	}
	if p.known == "" {
		p.ClusterID = p.givenClusterID()
	}
	p.Identified = lacking
}

// givenClusterID returns Options.ClusterID as a server reads it.
func (p *planner) givenClusterID() string {
	if p.options.ExactClusterID {
		return *p.options.ClusterID
	}
	return metaprops.AsKafkaReads(*p.options.ClusterID)
}

// checkNewClusterID refuses the whole output of a command as the id of a new cluster. A cluster that already has such
// an id keeps working, and nodes can join it.
func (p *planner) checkNewClusterID() error {
	o := &p.options
	mayBootstrap := o.Controller && !o.NoInitialControllers && p.known == ""
	if !mayBootstrap || o.ClusterID == nil || !strings.ContainsAny(*o.ClusterID, "\r\n") {
		return nil
	}
	r := refuse(BadClusterID, "the cluster id %q has a line break", *o.ClusterID)
	r.Hint = "for a new cluster, get the id with: KSTORAGE_JSON=false " + shell.Kstorage("random-uuid").String() +
		"\nto join a cluster that has this id, pass --no-initial-controllers"
	return r
}

// checkIDIsStored reports a given cluster id that formatted directories lack, and do not get.
func (p *planner) checkIDIsStored() error {
	o := &p.options
	paths := unidentified(p.ensemble)
	if o.ClusterID == nil || len(paths) == len(p.Identified) {
		return nil
	}
	reason := strings.Join(paths, ", ") + ": formatted without a cluster id"
	from := cmp.Or(o.ClusterIDFrom, "the given one")
	switch {
	case o.Controller:
		return refuse(ClusterIDNotStored, "%s, and %s", reason, p.obstacle)
	case o.Release.SupportsClusterID():
		p.warning("%s; the node learns the id from the quorum; %s is ignored", reason, from)
	case o.Server != nil:
		return p.IDRefusal
	default:
		p.warning("%v; %s is ignored. Only kstorage start can run the node, at metadata.version %s. Otherwise %s",
			p.IDRefusal, from, features.KIP1262, p.IDRefusal.Hint)
	}
	return nil
}

// asInFile returns an exact cluster id in a form that metaprops.SameClusterID does not convert: with the escapes of a
// properties file, unless it is ASCII.
func asInFile(id string) string {
	if metaprops.AsKafkaReads(id) == id {
		return id
	}
	var text []byte
	for _, unit := range utf16.Encode([]rune(string(javaprops.AppendValue(nil, id)))) {
		if unit > unicode.MaxASCII {
			text = fmt.Appendf(text, `\u%04X`, unit)
		} else {
			text = append(text, byte(unit))
		}
	}
	return string(text)
}

// requireClusterID refuses to format without a cluster id if the metadata.version has no record for the id. It
// also refuses to leave a formatted broker without the id that its server needs.
func (p *planner) requireClusterID() error {
	isBrokerWithoutID := !p.options.Controller && len(unidentified(p.ensemble)) > 0
	cannotStart := isBrokerWithoutID && p.options.Server != nil
	if p.ClusterID != "" || (len(p.Format) == 0 && !cannotStart) {
		return nil
	}
	for _, d := range p.ensemble.In(metaprops.Formatted) {
		if d.Properties.Version == metaprops.V1 {
			// Kafka's tool accepts the empty value of an unset variable.
			return &Refusal{Rule: EmptyClusterID, Reason: d.File() + " has an empty cluster id",
				Hint: "set cluster.id in the file to the id of the cluster"}
		}
	}
	if p.MetadataVersion.SupportsClusterID() {
		return nil
	}
	return p.refuseWithoutID()
}

// refuseWithoutID names what needs the cluster id: the server if its release is known, and otherwise the level.
func (p *planner) refuseWithoutID() *Refusal {
	o := &p.options
	var refusal *Refusal
	switch {
	case o.Server == nil:
		refusal = refuse(ClusterIDRequired, "metadata.version %s needs a cluster id", p.MetadataVersion)
	case o.NewerServer != nil: // a level that only this server knows may need none
		refusal = refuse(ServerNeedsClusterID, "servers of Kafka %s need a cluster id at metadata.version %s",
			o.NewerServer.Release, p.MetadataVersion)
	default:
		refusal = refuse(ServerNeedsClusterID, "servers of Kafka %v need a cluster id", o.Server)
	}
	refusal.Hint = "pass --cluster-id with the id of the cluster; for a new cluster, " + logdir.NewIDHint
	if o.Server == nil {
		// No level with the cluster id includes an unstable one.
		withID := cmp.Or(p.MetadataVersion.WithClusterID(), features.LatestKafka.WithClusterID())
		refusal.Hint += fmt.Sprintf("\nor pass --release-version %s, with which the cluster chooses an id itself", withID)
	}
	return refusal
}

// proposeClusterID chooses the id for the ClusterIdRecord in the zero checkpoint: the known one, or else a random one.
// It takes effect only if this node becomes the first leader of a new cluster.
func (p *planner) proposeClusterID() error {
	if !p.zeroCheckpoint || !p.MetadataVersion.SupportsClusterID() {
		return nil
	}
	p.ClusterIDProposal = p.ClusterID
	if p.ClusterIDProposal == "" {
		id, err := kafkaid.New(p.options.Random)
		if err != nil {
			return err
		}
		p.ClusterIDProposal = kafkaid.String(id)
	}
	return nil
}
