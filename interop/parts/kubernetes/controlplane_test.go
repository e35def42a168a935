//go:build parts && linux

package kubernetes

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"kstorage/internal/testing/cluster"
	"kstorage/interop/parts"
)

const install = "install conda-forge's packages kubernetes-server, kubernetes-client and etcd"

// pause is the time between two looks at the API server.
const pause = 100 * time.Millisecond

// The API server has a self-signed certificate, and an address that only this process uses.
const kubeconfigFormat = `apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: %q, insecure-skip-tls-verify: true}}]
users: [{name: admin, user: {token: %q}}]
contexts: [{name: test, context: {cluster: test, user: admin, namespace: %q}}]
current-context: test
`

// controlPlane is etcd, an API server, a scheduler and a controller manager.
type controlPlane struct {
	url, token string
	client     http.Client
	processes  []*cluster.Process
}

func startControlPlane(t *testing.T) *controlPlane {
	dir := t.TempDir()
	address := cluster.FreshAddress()
	c := &controlPlane{url: "https://" + address, token: rand.Text()}
	c.client.Transport = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	c.client.Timeout = cluster.Timeout
	write(t, filepath.Join(dir, "tokens"), c.token+",admin,1,system:masters\n")
	write(t, filepath.Join(dir, "key"), newSigningKey(t))
	write(t, filepath.Join(dir, "config"), c.kubeconfig("default"))

	etcd := "http://" + cluster.FreshAddress()
	peer := "http://" + cluster.FreshAddress()
	c.start(t, dir, "etcd", "--data-dir=etcd", "--unsafe-no-fsync",
		"--listen-client-urls="+etcd, "--advertise-client-urls="+etcd,
		"--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer, "--initial-cluster=default="+peer)
	c.await(t, func() error { return c.send("GET", etcd+"/health", "", io.Discard) })

	host, port, err := net.SplitHostPort(address)
	must(t, err)
	c.start(t, dir, "kube-apiserver", "--etcd-servers="+etcd, "--bind-address="+host, "--secure-port="+port,
		"--advertise-address="+host, "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/16",
		"--cert-dir=certs", "--token-auth-file=tokens", "--service-account-issuer=test",
		"--service-account-key-file=key", "--service-account-signing-key-file=key",
		"--disable-admission-plugins=ServiceAccount,TaintNodesByCondition") // their controllers do not run
	c.await(t, func() error { return c.send("GET", c.url+"/readyz", "", io.Discard) })

	c.start(t, dir, "kube-scheduler", "--kubeconfig=config", "--leader-elect=false", "--secure-port=0")
	c.start(t, dir, "kube-controller-manager", "--kubeconfig=config", "--leader-elect=false", "--secure-port=0",
		"--controllers=statefulset,pvc-protection,disruption,persistentvolume-binder")
	return c
}

// newSigningKey returns a key for the tokens of service accounts, without which the API server does not start.
func newSigningKey(t *testing.T) string {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	der, err := x509.MarshalECPrivateKey(key)
	must(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}))
}

func (c *controlPlane) kubeconfig(namespace string) string {
	return fmt.Sprintf(kubeconfigFormat, c.url, c.token, namespace)
}

func (c *controlPlane) start(t *testing.T, dir, name string, args ...string) {
	cmd := exec.Command(parts.Program(t, name, install), args...)
	cmd.Dir = dir
	cmd.Env = []string{"HOME=" + dir} // no variable may lead to another cluster
	p, err := cluster.Start(name, cmd)
	must(t, err)
	t.Cleanup(p.Kill)
	c.processes = append(c.processes, p)
}

// await repeats check until it returns nil. It fails at once if a process has ended.
func (c *controlPlane) await(t *testing.T, check func() error) {
	t.Helper()
	var ended error
	err := cluster.Poll(pause, func(context.Context) error {
		ended = c.ended()
		if ended != nil {
			return nil
		}
		return check()
	})
	must(t, errors.Join(err, ended))
}

func (c *controlPlane) ended() error {
	for _, p := range c.processes {
		if p.Ended() {
			return p.Fault("has ended")
		}
	}
	return nil
}

// send makes a request with a body in JSON, and copies the body of the response to out.
func (c *controlPlane) send(method, url, body string, out io.Writer) error {
	request, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+c.token)
	request.Header.Set("Content-Type", "application/json")
	if method == "PATCH" {
		request.Header.Set("Content-Type", "application/strategic-merge-patch+json")
	}
	response, err := c.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode >= 300 {
		return fmt.Errorf("%s %s: %s: %s", method, url, response.Status, bytes.TrimSpace(text))
	}
	_, err = out.Write(text)
	return err
}

// change sends a request to the API server. Its body is formatted from body and args.
func (c *controlPlane) change(method, path, body string, args ...any) error {
	return c.send(method, c.url+path, fmt.Sprintf(body, args...), io.Discard)
}

func write(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.WriteFile(path, []byte(text), 0o600))
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
