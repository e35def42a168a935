package pages

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"kstorage/internal/testing/tier"
)

// likeLibreSSL gives OpenSSL the defaults of LibreSSL on macOS: explicit curve parameters, and no extensions for a CA.
const likeLibreSSL = `set -e
printf '[req]\ndistinguished_name=name\n[name]\n' >defaults.cnf
export OPENSSL_CONF=$PWD/defaults.cnf
openssl() {
  if [ "$1" = req ]; then
    set -- req -pkeyopt ec_param_enc:explicit "${@:2}"
  fi
  command openssl "$@"
}
export -f openssl
`

func TestCertificatesWithOtherDefaults(t *testing.T) {
	tier.Long(t)
	script, err := filepath.Abs(root + "examples/secured/certificates.sh")
	check(t, err)
	cmd := exec.Command("bash", "-c", likeLibreSSL+`"$0" authority; "$0" node kafka1 localhost`, script)
	cmd.Dir = t.TempDir()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	authority, err := os.ReadFile(filepath.Join(cmd.Dir, "authority.pem"))
	check(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	file := filepath.Join(cmd.Dir, "kafka1.pem")
	pair, err := tls.LoadX509KeyPair(file, file)
	check(t, err)
	_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: "localhost"})
	check(t, err)
}
