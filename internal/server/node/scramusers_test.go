package node

import (
	"bytes"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/checkpoint"
	"kstorage/format"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/scram"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/server/replica"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/crashdisk"
)

func saltedPassword(t *testing.T, mechanism, password string) []byte {
	newHash := sha256.New
	if mechanism == "SCRAM-SHA-512" {
		newHash = sha512.New
	}
	salted, err := pbkdf2.Key(newHash, password, []byte("salt"), 4096, newHash().Size())
	if err != nil {
		t.Error(err)
	}
	return salted
}

func scramRecord(t *testing.T, mechanism, user, password string) *record.UserScramCredential {
	number := scram.Number(mechanism)
	stored, server := scram.Keys(number, saltedPassword(t, mechanism, password))
	return &record.UserScramCredential{
		Name: user, Mechanism: number, Salt: []byte("salt"), StoredKey: stored, ServerKey: server, Iterations: 4096,
	}
}

const scram256 = "SCRAM-SHA-256"

func scramCase(user, password string) securityCase {
	jaas := strings.NewReplacer("username=node", "username="+user, "password=secret", "password="+password)
	return securityCase{protocol: "SASL_PLAINTEXT", lines: jaas.Replace(saslLines(scram256, scramModule))}
}

// authenticate opens a session of a user whose password is secret.
func (c *securedController) authenticate(user string) (net.Conn, error) {
	_, s, err := scramCase(user, "secret").settings(c.t)
	if err != nil {
		c.t.Fatal(err)
	}
	conn, err := wire.Secure(s.ToControllers, wire.Self{}, c.dial)(c.t.Context(), c.address)
	if err == nil {
		c.t.Cleanup(func() { conn.Close() })
		conn.SetDeadline(time.Now().Add(cluster.Timeout))
	}
	return conn, err
}

func (c *securedController) session(user string) net.Conn {
	c.t.Helper()
	conn, err := c.authenticate(user)
	if err != nil {
		c.t.Fatal(err)
	}
	return conn
}

// responds reports whether a request gets a response, whatever its error code.
func responds(conn net.Conn, q kmsg.Request) bool {
	conn.Write(wire.AppendRequest(nil, q, wire.Self{}, 0))
	_, err := wire.ReadFrame(conn, wire.MaxFrame, nil)
	return err == nil
}

// setPassword changes a user through the active controller, and waits until this one has that. "" deletes the user.
func (c *securedController) setPassword(user, password string) {
	q := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	var want []byte
	if password == "" {
		q.Deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: user, Mechanism: 1}}
	} else {
		want = credentialOf(scramRecord(c.t, scram256, user, password)).StoredKey
		q.Upsertions = []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{
			Name: user, Mechanism: 1, Iterations: 4096, Salt: []byte("salt"),
			SaltedPassword: saltedPassword(c.t, scram256, password),
		}}
	}
	c.await("the change of "+user, func() bool {
		c.forwarding.Do(c.t.Context(), q)
		got, _ := (&scramUsers{views: c.views}).find(scram256, user)
		return bytes.Equal(got.StoredKey, want)
	})
}

// The second voter was formatted without users, so it has them only in its log, or in a snapshot.
func TestSCRAMQuorumGrowsFromStandalone(t *testing.T) {
	t.Parallel()
	for source, setting := range map[string]string{
		"log": "", "snapshot": "metadata.log.max.record.bytes.between.snapshots=1\n",
	} {
		t.Run(source, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				pair := newSecuredPair(t, scramCase("node", "secret"))
				pair[0].format(func(o *format.Options) { o.Standalone = true })
				pair[1].format(func(o *format.Options) { o.NoInitialControllers, o.Scram = true, nil })
				for _, c := range pair {
					c.own += "controller.quorum.auto.join.enable=true\n" + setting
					c.start()
				}
				awaitQuorum(pair)
				pair[1].await("two voters", func() bool { return strings.Contains(pair[1].log.String(), `nodes="1 2"`) })
				restartPair(pair)
			})
		})
	}
}

func TestProvisionalSessions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		pair := newSecuredPair(t, scramCase("node", "secret"))
		leader, behind := pair[0], pair[1]
		leader.format(func(o *format.Options) { o.Standalone = true }, "kept", "deleted", "changed", "deleted-early")
		behind.format(func(o *format.Options) { o.NoInitialControllers = true }, "deleted-early")
		leader.start()
		behind.start()
		awaitQuorum(pair)
		behind.setPassword("deleted-early", "")
		behind.stop()
		leader.setPassword("deleted", "")
		leader.setPassword("changed", "other")
		leader.stop()

		behind.start()
		if _, err := behind.authenticate("deleted-early"); err == nil {
			t.Error("a user of the zero checkpoint outlives its deletion in the log")
		}
		for _, key := range []kmsg.Key{kmsg.DescribeCluster, kmsg.DescribeQuorum, kmsg.RemoveRaftVoter, kmsg.Envelope} {
			if responds(behind.session("kept"), key.Request()) {
				t.Errorf("%s is served before the node has caught up", key.Name())
			}
		}
		kept, deleted, changed := behind.session("kept"), behind.session("deleted"), behind.session("changed")
		if !responds(kept, kmsg.Vote.Request()) {
			t.Error("Vote is not served")
		}

		leader.start()
		for _, idle := range []net.Conn{deleted, changed} {
			if _, err := idle.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
				t.Errorf("a session without a credential stays open: %v", err)
			}
		}
		if !responds(kept, kmsg.DescribeCluster.Request()) {
			t.Error("a confirmed session is still limited")
		}
		if _, err := behind.authenticate("deleted"); err == nil {
			t.Error("the credentials on disk count after the node has caught up")
		}
	})
}

// A change of the controllers' own password may be uncommitted. The version that they are configured with counts.
func TestOwnCredentialOnDisk(t *testing.T) {
	for configured, want := range map[string]string{"first": "first", "second": "second", "neither": "second"} {
		_, s, err := scramCase("node", configured).settings(t)
		if err != nil {
			t.Fatal(err)
		}
		views := viewsOf(replica.View{Image: metadata.NewImage()})
		users := scramUsers{views: views, onDisk: map[scramUser]*security.Credential{}}
		for user, want := range map[string]string{"node": want, "alice": "second"} {
			users.apply(scramRecord(t, scram256, user, "first"), s.ToControllers)
			users.apply(scramRecord(t, scram256, user, "second"), s.ToControllers)
			got, _ := users.find(scram256, user)
			if !bytes.Equal(got.StoredKey, credentialOf(scramRecord(t, scram256, user, want)).StoredKey) {
				t.Errorf("configured with %s: %s does not have the %s password", configured, user, want)
			}
		}
	}
}

// An unknown record may be uncommitted, so it does not stop the start. A log that cannot be read does.
func TestCredentialsAfterUnknownRecord(t *testing.T) {
	_, s, err := scramCase("node", "secret").settings(t)
	log, _, openErr := raftlog.Open(crashdisk.New(), "/log", raftlog.Config{SegmentBytes: 1 << 20})
	key := make([]byte, 32)
	b, decodeErr := raft.DecodeBatch(record.AppendBatch(nil, record.BatchHeader{LeaderEpoch: 1},
		record.Entry{Value: []byte{record.FrameVersion, 99, 0, 0}},
		record.Entry{Value: checkpoint.ScramCredential("alice", 1, key, key, key, 4096)}))
	if err := errors.Join(err, openErr, decodeErr); err != nil {
		t.Fatal(err)
	}
	n := &node{settings: s, raftLog: log, views: viewsOf(replica.View{Image: metadata.NewImage()})}
	var users scramUsers
	err = errors.Join(log.Append(raft.AppendLog{Batches: []raft.Batch{b}, EndOffset: 2, Generation: 1}, 1),
		users.load(n, nil, raft.Recovered{LogEnd: 2}), log.Close())
	if _, found := users.find(scram256, "alice"); err != nil || !found {
		t.Errorf("found: %t, %v", found, err)
	}
	if users.load(n, nil, raft.Recovered{LogEnd: 2}) == nil {
		t.Error("a closed log is no error")
	}
}

func TestPasswordInUTF8(t *testing.T) {
	for password, advised := range map[string]bool{"pässwörd": true, `p\u00e4ssw\u00f6rd`: false} {
		verdict, err := scramCase("node", password).verdict(t)
		if verdict != noConnection || strings.Contains(err.Error(), "ISO-8859-1") != advised {
			t.Errorf("%s: %s, %v", password, verdict, err)
		}
	}
}
