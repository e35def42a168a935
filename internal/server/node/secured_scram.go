package node

import (
	"fmt"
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
}

type scramUser struct{ mechanism, name string }

// find implements security.Users.
func (u *scramUsers) find(mechanism, name string) (c security.Credential, ok bool) {
	v := u.views.Load()
	if stored, known := u.onDisk[scramUser{mechanism, name}]; v.Loaded || !known {
		if kept := v.Image.Credential(name, scram.Number(mechanism)); kept != nil {
			c, ok = credentialOf(kept), true
		}
	} else if stored != nil {
		c, ok = *stored, true
	}
	if !v.Loaded {
		c.Provisional = v.Replaced()
	}
	return c, ok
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
	if before, ok := u.find(user.mechanism, user.name); !ok || !own.AuthenticatesWith(user.mechanism, user.name, before) {
		u.onDisk[user] = next
	}
}
