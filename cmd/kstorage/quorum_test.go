package main

import (
	"bytes"
	"crypto/tls"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/testing/nodetest"
)

// TestQuorumSecured uses a listener with TLS and SASL.
func TestQuorumSecured(t *testing.T) {
	const stores = "../../internal/security/testdata/"
	certificate, err := tls.LoadX509KeyPair(stores+"server.pem", stores+"server-key.pem")
	must(t, err)
	n := &nodetest.Fake{
		TLS:  &tls.Config{Certificates: []tls.Certificate{certificate}},
		SASL: &nodetest.SASLUser{Mechanism: "SCRAM-SHA-512", User: "alice", Password: "geheim"},
	}
	n.Respond = func(q kmsg.Request) kmsg.Response {
		switch q.(type) {
		case *kmsg.ApiVersionsRequest:
			r := nodetest.VersionsResponse(true, nil)
			r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.DescribeQuorum.Int16(), MaxVersion: 2})
			return r
		case *kmsg.DescribeClusterRequest:
			return nodetest.ClusterResponse(1, map[int32]int32{1: n.Port()})
		}
		r := kmsg.NewPtrDescribeQuorumResponse()
		r.Topics = []kmsg.DescribeQuorumResponseTopic{{Topic: "__cluster_metadata",
			Partitions: []kmsg.DescribeQuorumResponseTopicPartition{{LeaderID: 1}}}}
		return r
	}
	nodetest.StartFake(t, n)
	describe := func(password string) (exit int, stdout, stderr string) {
		config := filepath.Join(t.TempDir(), "client.properties")
		must(t, os.WriteFile(config, []byte("security.protocol=SASL_SSL\n"+
			"ssl.truststore.type=PEM\nssl.truststore.location="+stores+"ca.pem\n"+
			"sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=ScramLoginModule required username=alice password="+password+";\n"),
			0o600))
		var out, errs bytes.Buffer
		w := testWorld()
		w.Stdout, w.Stderr = &out, &errs
		exit = run([]string{"quorum", "--bootstrap-controller", n.Address(), "--command-config", config,
			"describe", "--status"}, w)
		return exit, out.String(), errs.String()
	}
	if exit, stdout, stderr := describe("geheim"); exit != 0 || !strings.Contains(stdout, "LeaderId:               1\n") {
		t.Errorf("exit %d\n%s%s", exit, stdout, stderr)
	}
	if ids := n.Instances(); len(ids) != 1 || ids[0] == uuid.Nil {
		t.Errorf("instances in the request headers: %v", ids)
	}
	exit, stdout, stderr := describe("wrong")
	if exit != 1 || stdout != "" ||
		!strings.Contains(stderr, "kstorage: cannot describe the quorum: SaslAuthenticationException\n") ||
		strings.Contains(stderr, "wrong") {
		t.Errorf("exit %d\n%s%s", exit, stdout, stderr)
	}
}
