//go:build interop && parts

package interop

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	harness "kstorage/internal/testing/cluster"
	"kstorage/interop/parts"
)

const installKeycloak = "run mvn dependency:copy -Dartifact=org.keycloak:keycloak-quarkus-dist:26.7.3:tar.gz " +
	"-DoutputDirectory=DIR, unpack the archive, and add its bin to the PATH"

// keycloakStartLimit is generous, because Keycloak builds itself at its first start.
const keycloakStartLimit = 20 * time.Minute

// keycloak is a server with one realm, on loopback.
type keycloak struct {
	issuer   string // the realm's URL, with TLS
	tokenURL string
	keysURL  string // without TLS
}

// keycloakClient is a part of Keycloak's ClientRepresentation.
type keycloakClient struct {
	ID             string            `json:"clientId"`
	Authenticator  string            `json:"clientAuthenticatorType"`
	Secret         string            `json:"secret,omitempty"`
	Attributes     map[string]string `json:"attributes,omitempty"`
	ServiceAccount bool              `json:"serviceAccountsEnabled"`
	Mappers        json.RawMessage   `json:"protocolMappers,omitempty"`
}

const (
	keycloakAudience = "kafka"
	audienceMapper   = `[{"name": "audience", "protocol": "openid-connect", "protocolMapper": "oidc-audience-mapper",
		"config": {"included.custom.audience": "` + keycloakAudience + `", "access.token.claim": "true"}}]`
)

// secretClient returns a client whose tokens have keycloakAudience.
func secretClient(id, secret string) keycloakClient {
	return keycloakClient{
		ID: id, Authenticator: "client-secret", Secret: secret, ServiceAccount: true, Mappers: []byte(audienceMapper),
	}
}

// signingClient is secretClient for assertions that are signed with the key of a certificate in securityData.
func signingClient(t *testing.T, id, certificate string) keycloakClient {
	block, _ := pem.Decode([]byte(readFile(t, securityData(certificate))))
	c := secretClient(id, "")
	c.Authenticator = "client-jwt"
	c.Attributes = map[string]string{"jwt.credential.certificate": base64.StdEncoding.EncodeToString(block.Bytes)}
	return c
}

// startKeycloak starts a copy of the distribution, because Keycloak writes into its own directory.
func startKeycloak(t *testing.T, clients ...keycloakClient) keycloak {
	t.Helper()
	script, err := filepath.EvalSymlinks(parts.Program(t, "kc.sh", installKeycloak))
	if err != nil {
		t.Fatal(err)
	}
	home := t.TempDir()
	for _, dir := range []string{"bin", "lib"} {
		if err := os.CopyFS(filepath.Join(home, dir), os.DirFS(filepath.Join(script, "../..", dir))); err != nil {
			t.Fatal(err)
		}
	}
	for _, dir := range []string{"conf", "data/import", "providers", "themes"} {
		if err := os.MkdirAll(filepath.Join(home, dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	realm, err := json.Marshal(map[string]any{"realm": "test", "enabled": true, "clients": clients})
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(home, "data/import/test-realm.json"), string(realm))

	plain, encrypted := harness.SharedPort(), harness.SharedPort()
	base := fmt.Sprint("https://localhost:", encrypted)
	cmd := exec.Command(filepath.Join(home, "bin/kc.sh"), "start-dev", "--import-realm", "--db=dev-mem",
		"--hostname="+base, "--http-host="+harness.SharedHost,
		fmt.Sprint("--http-port=", plain), fmt.Sprint("--https-port=", encrypted),
		"--https-certificate-file="+securityData("server.pem"),
		"--https-certificate-key-file="+securityData("server-key.pem"))
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "JAVA_OPTS=-Xmx1g -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"}
	server, err := startProcess(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.kill)

	const path, endpoints = "/realms/test", "/protocol/openid-connect/"
	k := keycloak{
		issuer:   base + path,
		tokenURL: base + path + endpoints + "token",
		keysURL:  fmt.Sprint("http://localhost:", plain, path, endpoints, "certs"),
	}
	awaitKeycloak(t, server)
	if err := harness.Get(k.keysURL, func(status int, _ []byte) bool { return status == 200 }); err != nil {
		t.Fatalf("%s\nthe keys of the realm: %v", server.Tail(), err)
	}
	return k
}

func awaitKeycloak(t *testing.T, server *process) {
	t.Helper()
	limit := time.After(keycloakStartLimit)
	for {
		lines, more := server.Lines(0)
		if strings.Contains(strings.Join(lines, "\n"), "Listening on") {
			return
		}
		select {
		case <-more:
		case <-server.Done():
			t.Fatalf("%s\nKeycloak has ended", server.Tail())
		case <-limit:
			t.Fatalf("%s\nKeycloak has not started within %v", server.Tail(), keycloakStartLimit)
		}
	}
}
