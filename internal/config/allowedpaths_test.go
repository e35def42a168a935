package config

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// enterLinkedTree builds the tree of testdata/links/cases.txt, and makes it the working directory. It returns a path to
// the tree that has a link itself, as TMPDIR has on macOS.
func enterLinkedTree(t *testing.T) string {
	text, err := os.ReadFile("testdata/links/cases.txt")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(err)
	root := filepath.Join(t.TempDir(), "tmp")
	must(os.Symlink(t.TempDir(), root))
	t.Chdir(root)
	for line := range strings.Lines(string(text)) {
		switch words := strings.Fields(line); {
		case strings.HasPrefix(line, "file "):
			must(os.MkdirAll(filepath.Dir(words[1]), 0o700))
			must(os.WriteFile(words[1], []byte("k="+words[1]), 0o600))
		case strings.HasPrefix(line, "link "):
			must(os.Symlink(words[2], words[1]))
		}
	}
	return root
}

// recordedLinks returns what a release has made of each reference.
func recordedLinks(t *testing.T, release string) map[string]string {
	text, err := os.ReadFile("testdata/links/" + release + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	results := map[string]string{}
	for line := range strings.Lines(string(text)) {
		reference, result, _ := strings.Cut(strings.TrimSpace(line), "\t")
		results[reference] = result
	}
	return results
}

// loadReference loads a file whose setting has a reference in the form of cases.txt.
func loadReference(root, setting, reference string, lenient bool) (*Config, error) {
	words := strings.Fields(reference)
	text := "process.roles=controller\nnode.id=1\ncontroller.listener.names=C\nlisteners=C://localhost:9093\n" +
		"listener.security.protocol.map=C:PLAINTEXT\ncontroller.quorum.voters=1@localhost:9093\nlog.dirs=/data\n" +
		"config.providers=p\nconfig.providers.p.class=org.apache.kafka.common.config.provider." +
		fmt.Sprintf("%sConfigProvider\n%s=${p:%s:%s}\n", words[0], setting, words[2], words[3])
	if words[1] != "-" {
		text += "config.providers.p.param.allowed.paths=" + words[1] + "\n"
	}
	return Parse(Input{Content: []byte(strings.ReplaceAll(text, "$W", root)), Lenient: lenient}, noEnv)
}

// missingFiles are the recorded references in which we differ from Kafka 4.4.0: see missingPath.
var missingFiles = []string{
	"File $W/in $W/in/missing k", "File $W/in $W/in/dangling k", "File $W/in $W/in/loop k",
	"File $W/in $W/in/missing/../a k",
}

// Kafka 4.3.2 has the results of 4.4.0, and 3.9.2 to 4.1.2 have those of 4.2.2.
func TestAllowedPathsWithLinks(t *testing.T) {
	newer, older := recordedLinks(t, "4.4.0"), recordedLinks(t, "4.2.2")
	root := enterLinkedTree(t)
	result := func(reference string, lenient bool) string {
		c, err := loadReference(root, "log.dirs", reference, lenient)
		switch {
		case err != nil:
			return "fails"
		case strings.Contains(c.LogDirs[0], "${"):
			return "stays"
		}
		return c.LogDirs[0]
	}
	for reference, want := range newer {
		strict := want
		if want == "stays" && slices.Contains(missingFiles, reference) {
			strict = "fails"
		}
		if got := result(reference, false); got != strict {
			t.Errorf("%s: %s, want %s", reference, got, strict)
		}
		if want == "stays" { // no node has a use for that, so the server is an older one, or a file is missing
			want = older[reference]
		}
		if got := result(reference, true); got != want {
			t.Errorf("%s, lenient: %s, but in Kafka %s", reference, got, want)
		}
	}
}

// Without the warning, a node would silently take the text of the reference for its password.
func TestRefusedPathIsExplained(t *testing.T) {
	root := enterLinkedTree(t)
	for reference, want := range map[string]string{
		"File $W/in $W/in/to-outside k":          `/out/a", outside the provider's allowed.paths`,
		"File $W/in $W/out/a k":                  "is not replaced: the path is outside the provider's allowed.paths",
		"Directory $W/in $W/in/missing a":        "is not replaced: no such file",
		"File $W/secret $W/secret/password k":    "",
		"Directory $W/secret $W/secret password": "",
	} {
		c, err := loadReference(root, "ssl.key.password", reference, false)
		if err != nil {
			t.Fatalf("%s: %v", reference, err)
		}
		if got := strings.Join(c.Warnings, "\n"); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: warnings %q, want %q", reference, got, want)
		}
	}
	c, err := loadReference(root, "ssl.key.password", "File $W/in $W/in/to-outside k", true)
	if err != nil {
		t.Fatal(err)
	}
	if len(c.Warnings) > 0 {
		t.Errorf("a file that Kafka 4.2 reads has the warnings %q", c.Warnings)
	}
}

// The tools may run where the secrets are not mounted, but no node of ours may take the reference for the password.
func TestMissingSecretIsNoPassword(t *testing.T) {
	root := enterLinkedTree(t)
	for _, lenient := range []bool{false, true} {
		c, err := loadReference(root, "ssl.key.password", "File $W/in $W/in/missing k", lenient)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.checkResolved("ssl.key.password"); err == nil || !strings.Contains(err.Error(), "no such file") {
			t.Errorf("lenient %v: the password counts as resolved: %v", lenient, err)
		}
	}
}
