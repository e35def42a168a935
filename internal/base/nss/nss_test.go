package nss

import (
	"errors"
	"fmt"
	"net"
	"os"
	"reflect"
	"runtime"
	"testing"

	_ "kstorage/internal/testing/isolated"
)

func TestJudge(t *testing.T) {
	const (
		debian = "passwd: files systemd\nhosts:          files dns\n"
		rhel   = "# hosts: nis\nhosts: files dns myhostname # sss\n"
		ubuntu = "hosts: files mdns4_minimal [NOTFOUND=return] dns\n"
		fedora = "hosts : files myhostname resolve[!UNAVAIL=return TRYAGAIN=continue]dns wins\n"
	)
	for _, c := range []struct {
		host, nsswitch string
		want           *Gap
	}{
		{"other", debian, nil},
		{"other", "", nil},
		{"own", "", &Gap{Host: "own", IsOwn: true}},
		{"OWN.", rhel, &Gap{Host: "OWN.", IsOwn: true, Modules: []string{"myhostname"}}},
		{"other", rhel, nil},
		{"kafka.localhost", rhel, &Gap{Host: "kafka.localhost", Modules: []string{"myhostname"}}},
		{"other", ubuntu, nil},
		{"other.local", ubuntu, &Gap{Host: "other.local", Modules: []string{"mdns4_minimal"}}},
		{"other", fedora, &Gap{Host: "other", Modules: []string{"resolve", "wins"}}},
	} {
		if got := judge(c.host, "Own", c.nsswitch); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s with %q: got %+v, want %+v", c.host, c.nsswitch, got, c.want)
		}
	}
}

func TestFind(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only on Linux does a static program have a resolver of its own")
	}
	own, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	if g := Find(fmt.Errorf("listen: %w", &net.DNSError{Name: own})); g == nil || !g.IsOwn {
		t.Errorf("got %+v for this machine's name", g)
	}
	if g := Find(errors.New(own)); g != nil {
		t.Errorf("got %+v without a lookup", g)
	}
}
