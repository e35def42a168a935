package main

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config/addressing"
	"kstorage/internal/testing/shipped"
)

// A broker of a second cluster keeps Kafka's list, which leads to the first cluster.
func TestConfigRefusesAnotherCluster(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "broker.properties")
	meta := filepath.Join(dir, "meta.properties")
	must(t, os.WriteFile(file, []byte(shipped.Broker.With("log.dirs="+dir).String()), 0o600))
	must(t, os.WriteFile(meta, []byte("version=1\nnode.id=2\ncluster.id=second\n"), 0o600))
	onFakeTime(t, func(t *testing.T, q *quorum) {
		for id, n := range q.nodes {
			n.Respond = func(request kmsg.Request) kmsg.Response {
				response := q.respond(id, request)
				if r, describes := response.(*kmsg.DescribeClusterResponse); describes {
					r.ClusterID = "first"
				}
				return response
			}
		}
		dial := q.dial
		q.dial = func(ctx context.Context, address string) (net.Conn, error) {
			return dial(ctx, strings.Replace(address, addressing.Shipped, q.addresses(2), 1))
		}
		args := []string{"--config", file, "upgrade", "--feature", "group.version=2"}
		got := q.call(nil, args...)
		wayOut := regexp.MustCompile(`meant for the cluster first, add (.*)`).FindStringSubmatch(got.stderr)
		if got.exit != 1 || q.level[2].Load() != 1 || wayOut == nil || !strings.Contains(got.stderr, meta) {
			t.Fatalf("want a refusal that names %s: %+v", meta, got)
		}
		got = q.call(nil, append(args, strings.Fields(wayOut[1])...)...)
		if got.exit != 0 || q.level[2].Load() != 2 {
			t.Errorf("with %s: %+v", wayOut[1], got)
		}
	})
}
