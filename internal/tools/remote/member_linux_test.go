package remote

import (
	"net"
	"os"
	"testing"
	"testing/fstest"

	"kstorage/internal/base/rootdir"
)

func TestMemberOnThisMachine(t *testing.T) {
	own, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	root := rootdir.FS
	t.Cleanup(func() { rootdir.FS = root })
	for name, test := range map[string]struct{ modules, host, namedBy, want string }{
		"Kafka resolves the name":         {"files dns myhostname", own, "127.0.0.1:1", "127.0.0.1:9093"},
		"Kafka does not resolve it":       {"files dns", own, "127.0.0.1:1", ""},
		"another machine's name":          {"files dns myhostname sss", "not-" + own, "127.0.0.1:1", ""},
		"another machine names that host": {"files dns myhostname", own, "c2:9093", ""},
	} {
		rootdir.FS = fstest.MapFS{"etc/nsswitch.conf": {Data: []byte("hosts: " + test.modules)}}
		m := Member{Address: test.host + ":9093", NamedBy: test.namedBy}
		got, isOwn := m.OnThisMachine(ClassifyDial(&net.DNSError{Name: test.host, IsNotFound: true}))
		if got != test.want || isOwn != (test.want != "") {
			t.Errorf("%s: got %q, %v", name, got, isOwn)
		}
	}
}
