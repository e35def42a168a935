//go:build interop

package kafkacontroller

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"kstorage/internal/testing/oracle"
	"kstorage/interop/kafkajars"
)

// TestAuthorizer asks StandardAuthorizer and ours the same questions. -record keeps Kafka's decisions in
// internal/server/acl/testdata.
func TestAuthorizer(t *testing.T) {
	_, jars, err := kafkajars.Get("../pom.xml")
	if err != nil {
		t.Fatal(err)
	}
	jvm, err := kafkajars.NewJVM(jars, "../java/log4j2.properties")
	if err != nil {
		t.Fatal(err)
	}
	lines := oracle.AuthorizerLines(*seedFlag, 60**clustersFlag)
	cmd := jvm.Command("error", "../java/Authorize.java")
	cmd.Stdin = strings.NewReader(strings.Join(lines, "\n") + "\n")
	var failure bytes.Buffer
	cmd.Stderr = &failure
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v\n%s", err, failure.Bytes())
	}
	results := strings.Fields(string(out))
	var ours oracle.Authorizer
	for i, line := range lines {
		got, err := ours.Execute(line)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if got == "" {
			continue
		}
		if got != results[0] {
			t.Errorf("line %d: %s: ours says %s", i+1, line, got)
		}
		lines[i] += "\t" + results[0]
		results = results[1:]
	}
	if *recordFlag {
		const file = "../../internal/server/acl/testdata/decisions.tsv"
		if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o666); err != nil {
			t.Fatal(err)
		}
	}
}
