package wire

import (
	"errors"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/security"
)

var (
	errProvisional = errors.New("the node has not caught up with the metadata, so it cannot confirm the SCRAM credential")
	errRevoked     = errors.New("the SCRAM credential is not in the committed metadata")
)

// confirm limits a session with a provisional credential to what voters need to elect a leader and to replicate.
func (s *session) confirm(key kmsg.Key) error {
	if s.unconfirmed == nil {
		return nil
	}
	switch provisional, valid := s.unconfirmed.Confirm(); {
	case !valid:
		return errRevoked
	case provisional == nil:
		s.unconfirmed = nil
		return nil
	}
	switch key {
	case kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate,
		kmsg.Vote, kmsg.BeginQuorumEpoch, kmsg.EndQuorumEpoch, kmsg.Fetch, kmsg.FetchSnapshot, kmsg.UpdateRaftVoter:
		return nil
	}
	return errProvisional
}

// watchCredential is called after a successful authentication. Only the first unconfirmed one of a connection counts.
func (c *connection) watchCredential(auth *security.Authenticator) {
	if provisional, valid := auth.Confirm(); c.session.unconfirmed == nil && (provisional != nil || !valid) {
		c.session.unconfirmed = auth
		c.server.done.Go(func() { c.closeIfRevoked(auth) })
	}
}

// closeIfRevoked waits until the node has caught up, and closes the connection if its credential is gone. Unlike
// confirm, it also covers a connection that is idle or waits in a Fetch.
func (c *connection) closeIfRevoked(auth *security.Authenticator) {
	provisional, valid := auth.Confirm()
	for ; valid && provisional != nil; provisional, valid = auth.Confirm() {
		select {
		case <-provisional:
		case <-c.ctx.Done():
			return
		}
	}
	if !valid {
		user, _ := auth.Principal()
		c.server.limitedLog.print(slog.LevelInfo, "connection closed: "+errRevoked.Error(),
			"remote", c.raw.RemoteAddr(), "user", user)
		c.close()
	}
}
