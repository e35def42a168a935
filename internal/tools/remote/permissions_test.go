package remote

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The page is generated from the checks of our controller, which are Kafka's.
func TestDenialNamesPermissionOfItsRequest(t *testing.T) {
	page, err := os.ReadFile("../../../docs/apis.md")
	if err != nil {
		t.Fatal(err)
	}
	ofController, _, _ := strings.Cut(string(page), "## Listeners of a kstorage broker")
	needed := map[kmsg.Key]string{kmsg.DescribeLogDirs: "DESCRIBE"} // only Kafka's brokers serve it
	for _, row := range regexp.MustCompile(`(?m)^\| (\d+) \|.*\| ([A-Z_]+) on `).FindAllStringSubmatch(ofController, -1) {
		key, _ := strconv.Atoi(row[1])
		needed[kmsg.Key(key)] = row[2]
	}
	fixOf := func(api kmsg.Key) string {
		return Classify(Refuse(api, kerr.ClusterAuthorizationFailed.Code, nil)).Fix.Client
	}
	for api := range permissions {
		if fix := fixOf(api); !strings.Contains(fix, " the "+needed[api]+" permission on the cluster") {
			t.Errorf("%s needs %s: %s", api.Name(), needed[api], fix)
		}
	}
	if fix := fixOf(kmsg.CreateACLs); !strings.Contains(fix, "docs/apis.md lists for CreateACLs") {
		t.Errorf("for another request: %s", fix)
	}
}
