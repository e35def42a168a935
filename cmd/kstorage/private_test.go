package main

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/testing/nodetest"
	"kstorage/internal/testing/tier"
)

// markedSecret is each secret of the scripts in testdata/script/private. In base64, it is bWFya2VkU2VjcmV0.
const markedSecret = "markedSecret"

// TestSecretsStayPrivate runs scripts that begin with the snapshot "seed", which has each kind of secret.
func TestSecretsStayPrivate(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	self, err := os.Executable()
	must(t, err)
	seed := snapshotWithSecrets(t)
	commands := map[string]func(*testscript.TestScript, bool, []string){"exits": exits, "private": private}
	nodetest.Run(t, pastedCommands.Watch(t), self, "../../testdata/script/private", false, commands,
		func(e *testscript.Env) {
			e.Setenv(nodetest.PowerDropped, "1")
			if err := os.WriteFile(filepath.Join(e.WorkDir, "seed"), seed, 0o600); err != nil {
				e.T().Fatal(err)
			}
		})
}

func snapshotWithSecrets(t *testing.T) []byte {
	var file bytes.Buffer
	w, err := checkpoint.NewWriter(&file, checkpoint.Header{LeaderEpoch: 1})
	must(t, err)
	key := []byte(markedSecret)
	must(t, w.Append(
		checkpoint.FeatureLevel(features.MetadataVersionName, int16(features.Baseline)),
		checkpoint.ScramCredential("alice", checkpoint.ScramSHA256, key, key, key, 4096),
		snapshot.Encode(&record.Config{
			ResourceType: config.OfServer, ResourceName: "7", Name: "listener.name.tls.ssl.key.password",
			Value: new(markedSecret),
		}),
		snapshot.Encode(&record.DelegationToken{
			Owner: "User:alice", Requester: "User:alice", TokenID: markedSecret,
			MaxTimestamp: 1 << 47, ExpirationTimestamp: 1 << 47,
		}),
	))
	must(t, w.Close())
	return file.Bytes()
}

// private checks that no file with the marked secret gives other users a permission. Each argument is a pattern that
// must match such a file.
func private(ts *testscript.TestScript, _ bool, patterns []string) {
	var found []string
	work := os.DirFS(ts.MkAbs("."))
	ts.Check(fs.WalkDir(work, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content, err := fs.ReadFile(work, name)
		if err != nil || !bytes.Contains(content, []byte(markedSecret)) {
			return err
		}
		found = append(found, name)
		info, err := entry.Info()
		if err == nil && info.Mode()&0o007 != 0 {
			ts.Fatalf("%s has the secret, and the mode %v", name, info.Mode())
		}
		return err
	}))
	for _, pattern := range patterns {
		matches, err := fs.Glob(work, pattern)
		ts.Check(err)
		if !slices.ContainsFunc(matches, func(name string) bool { return slices.Contains(found, name) }) {
			ts.Fatalf("%s matches none of the files with the secret: %v", pattern, found)
		}
	}
}
