package node

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/scram"
	"kstorage/internal/security"
	"kstorage/internal/server/replica"
	"kstorage/internal/storage/storedlog"
)

// scramUsers finds SCRAM credentials. They are in the committed metadata, but controllers must authenticate each other
// to learn what is committed. So until the node has caught up, it uses those on its disk, as provisional ones.
type scramUsers struct {
	views *replica.Views
	// onDisk has what the zero checkpoint and the log add to the snapshot. nil: removed. It does not change after load.
	onDisk map[scramUser]*security.Credential
	// shapesOnDisk has the shapes of the first users that the node knows before it has caught up, by mechanism. It is nil
	// if no controller listener has SCRAM, because the node then knows only the users of its image.
	shapesOnDisk map[string][]security.SaltShape
}

type scramUser struct{ mechanism, name string }

// find implements security.Users.
func (u *scramUsers) find(mechanism, name string) (c security.Credential, ok bool) {
	v := u.views.Load()
	decoy := u.decoy(v, mechanism, name) // also for a real user, whose challenge would otherwise come sooner
	c, ok = u.stored(v, scramUser{mechanism, name})
	if !ok {
		c = decoy
	}
	if !v.Loaded {
		c.Provisional = v.Replaced()
	}
	return c, ok
}

// stored returns the credential of a real user.
func (u *scramUsers) stored(v *replica.View, user scramUser) (c security.Credential, ok bool) {
	if onDisk, known := u.onDisk[user]; known && !v.Loaded {
		if onDisk == nil {
			return c, false
		}
		return *onDisk, true
	}
	if kept := v.Image.Credential(user.name, scram.Number(user.mechanism)); kept != nil {
		return credentialOf(kept), true
	}
	return c, false
}

// decoy returns the challenge for an unknown name. All controllers with the same metadata send the same one.
func (u *scramUsers) decoy(v *replica.View, mechanism, name string) security.Credential {
	if !v.Loaded && u.shapesOnDisk != nil {
		return security.Decoy(v.Image.SharedSecret(), mechanism, name, u.shapesOnDisk[mechanism])
	}
	var shapes []security.SaltShape
	for _, r := range v.Image.FirstCredentials(scram.Number(mechanism), security.MaxShapes) {
		shapes = append(shapes, security.ShapeOf(r.Salt, int(r.Iterations)))
	}
	return security.Decoy(v.Image.SharedSecret(), mechanism, name, shapes)
}

// readShapes sets shapesOnDisk, from the snapshot and onDisk.
func (u *scramUsers) readShapes() {
	v := u.views.Load()
	users := slices.Collect(maps.Keys(u.onDisk))
	for r := range v.Image.Credentials() {
		users = append(users, scramUser{scram.Name(r.Mechanism), r.Name})
	}
	slices.SortFunc(users, func(a, b scramUser) int {
		return cmp.Or(cmp.Compare(a.mechanism, b.mechanism), cmp.Compare(a.name, b.name))
	})
	u.shapesOnDisk = map[string][]security.SaltShape{}
	for _, user := range slices.Compact(users) {
		shapes := u.shapesOnDisk[user.mechanism]
		if c, ok := u.stored(v, user); ok && len(shapes) < security.MaxShapes {
			u.shapesOnDisk[user.mechanism] = append(shapes, security.ShapeOf(c.Salt, c.Iterations))
		}
	}
}

func credentialOf(r *record.UserScramCredential) security.Credential {
	return security.Credential{
		Salt: slices.Clone(r.Salt), StoredKey: slices.Clone(r.StoredKey),
		ServerKey: slices.Clone(r.ServerKey), Iterations: int(r.Iterations),
	}
}

// load reads the credentials on disk. The view must have the newest snapshot, and the loops must not run yet.
func (u *scramUsers) load(n *node, bootstrap []record.Record, found raft.Recovered) error {
	u.views, u.onDisk = n.views, map[scramUser]*security.Credential{}
	if !slices.ContainsFunc(n.settings.Listeners, func(l listen) bool { return l.IsController && l.Security.HasSCRAM() }) {
		return nil
	}
	// A record that cannot be decoded may be uncommitted. Otherwise the loader reports it.
	scan := storedlog.Scan{
		Skip:  storedlog.SkipUndecodable,
		Types: []*record.Message{record.UserScramCredentialMessage, record.RemoveUserScramCredentialMessage},
	}
	if len(found.Snapshots) > 0 {
		scan.From = int64(found.Snapshots[len(found.Snapshots)-1].ID.EndOffset)
	}
	if scan.From == 0 {
		for _, r := range bootstrap {
			u.apply(r, n.settings.ToControllers)
		}
	}
	for r, err := range scan.Log(n.raftLog, found.LogEnd) {
		if err != nil {
			return fmt.Errorf("read the SCRAM credentials of the metadata log: %w", err)
		}
		u.apply(r, n.settings.ToControllers)
	}
	u.readShapes()
	return nil
}

// apply applies the next record. A user's newest record counts, but the credential with which this node authenticates
// itself stays. The change may be uncommitted and unknown to the other voters. Then no password would be valid on both
// sides, and no leader could ever commit the change.
func (u *scramUsers) apply(r record.Record, own *security.Client) {
	var user scramUser
	var next *security.Credential
	switch r := r.(type) {
	case *record.UserScramCredential:
		user, next = scramUser{scram.Name(r.Mechanism), r.Name}, new(credentialOf(r))
	case *record.RemoveUserScramCredential:
		user = scramUser{scram.Name(r.Mechanism), r.Name}
	default:
		return
	}
	before, ok := u.stored(u.views.Load(), user)
	if !ok || !own.AuthenticatesWith(user.mechanism, user.name, before) {
		u.onDisk[user] = next
	}
}
