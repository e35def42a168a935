package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/scram"
)

// credential is the decision about a user of an AlterUserScramCredentialsRequest.
type credential struct {
	user    string
	change  record.Record // nil for an empty password
	refused apiError
}

// alterScram decides about an AlterUserScramCredentialsRequest (KIP-554). A user may occur only once, even with
// different mechanisms.
//
// Unlike Kafka: results and records are in the order of the request, there in that of hash maps.
func (c *Controller) alterScram(
	next raft.Offset, q *kmsg.AlterUserSCRAMCredentialsRequest,
) (*Draft, kmsg.Response) {
	if len(q.Deletions)+len(q.Upsertions) > maxItems {
		return nil, tooManyItems(q)
	}
	d := c.draft(next)
	d.Atomic = true
	var users []*credential
	known := map[string]*credential{}
	decide := func(c credential) {
		switch first := known[c.user]; {
		case first == nil:
			known[c.user] = &c
			users = append(users, &c)
		case first.refused.code == 0:
			first.refused = apiErrorf(kerr.DuplicateResource,
				"A user credential cannot be altered twice in the same request")
		}
	}
	for _, deletion := range q.Deletions {
		decide(d.deleteCredential(deletion))
	}
	for _, upsertion := range q.Upsertions {
		decide(d.setCredential(upsertion))
	}

	resp := q.ResponseKind().(*kmsg.AlterUserSCRAMCredentialsResponse)
	for _, u := range users {
		result := kmsg.AlterUserSCRAMCredentialsResponseResult{User: u.user}
		switch {
		case u.refused.code != 0:
			result.ErrorCode, result.ErrorMessage = u.refused.code, u.refused.text()
		case u.change == nil:
			result.ErrorCode = kerr.UnknownServerError.Code
		case d.removedAlready(u.change):
			// Two spellings of an invalid name. Kafka fails at a second removal.
		default:
			d.add(u.change)
		}
		resp.Results = append(resp.Results, result)
	}
	return d, resp
}

func (d *Draft) removedAlready(change record.Record) bool {
	r, ok := change.(*record.RemoveUserScramCredential)
	return ok && d.image.Credential(r.Name, r.Mechanism) == nil
}

func (d *Draft) deleteCredential(q kmsg.AlterUserSCRAMCredentialsRequestDeletion) credential {
	r := &record.RemoveUserScramCredential{Name: q.Name, Mechanism: q.Mechanism}
	refused := d.checkCredential(q.Name, q.Mechanism)
	if old := d.credentialToDelete(q.Name, q.Mechanism); old != nil {
		r.Name = old.Name
	} else if refused.code == 0 {
		refused = apiErrorf(kerr.ResourceNotFound, "Attempt to delete a user credential that does not exist")
	}
	return credential{q.Name, r, refused}
}

func (d *Draft) setCredential(q kmsg.AlterUserSCRAMCredentialsRequestUpsertion) credential {
	refused := d.checkCredential(q.Name, q.Mechanism)
	switch {
	case refused.code != 0:
	case !validText(q.Name):
		refused = invalidText
	case q.Iterations < scram.MinIterations:
		refused = apiErrorf(kerr.UnacceptableCredential, "Too few iterations")
	case q.Iterations > scram.MaxIterations:
		refused = apiErrorf(kerr.UnacceptableCredential, "Too many iterations")
	}
	if refused.code != 0 || len(q.SaltedPassword) == 0 {
		return credential{user: q.Name, refused: refused}
	}
	r := &record.UserScramCredential{Name: q.Name, Mechanism: q.Mechanism, Salt: q.Salt, Iterations: q.Iterations}
	r.StoredKey, r.ServerKey = scram.Keys(q.Mechanism, q.SaltedPassword)
	return credential{user: q.Name, change: r}
}

func (d *Draft) checkCredential(user string, mechanism int8) apiError {
	switch {
	case !d.level.SupportsScram():
		return apiErrorf(kerr.UnsupportedVersion, "The current metadata.version does not support SCRAM")
	case user == "":
		return apiErrorf(kerr.UnacceptableCredential, "Username must not be empty")
	case !scram.Known(mechanism):
		return apiErrorf(kerr.UnsupportedSaslMechanism, "Unknown SCRAM mechanism")
	}
	return apiError{}
}
