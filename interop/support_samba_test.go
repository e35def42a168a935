//go:build interop && parts

package interop

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	harness "kstorage/internal/testing/cluster"
	"kstorage/interop/parts"
)

const installSamba = "unpack Debian's samba-ad-dc, samba-ad-provision, ldb-tools and krb5-user with their " +
	"dependencies into one directory, as .ci/run does, and add its usr/sbin to the PATH"

// lockoutThreshold is the number of wrong keys after which the domain locks an account.
const lockoutThreshold = 2

// domain is Samba's Active Directory for nodeRealm, with files of its own. Only its KDC runs. It lends the embedded
// kdc its address, so that MIT's kinit and the tests' nodes use it.
type domain struct{ *kdc }

// startDomain provisions a domain without accounts, and starts its KDC.
func startDomain(t *testing.T) domain {
	t.Helper()
	samba := parts.Program(t, "samba", installSamba)
	d := domain{&kdc{dir: t.TempDir(), address: harness.FreshAddress()}}
	if root, ok := strings.CutSuffix(samba, "/usr/sbin/samba"); ok {
		d.root = root
	}
	d.profile = d.writeProfile(t, "krb5.conf", d.address, "")
	writeFile(t, d.path("kdc.conf"), "")
	if out, err := d.isolated("true").CombinedOutput(); err != nil {
		t.Fatalf("Samba needs root, util-linux and mount, for a mount namespace of its own: %v\n%s", err, out)
	}

	host, port, _ := net.SplitHostPort(d.address)
	writeFile(t, d.path("empty.conf"), "")
	d.runOffline(t, "samba-tool", "domain", "provision", "--configfile", d.path("empty.conf"), "--targetdir", d.dir,
		"--realm", nodeRealm, "--domain", "KAFKA", "--host-name", "dc1", "--host-ip", host, "--dns-backend", "NONE",
		"--option", "interfaces="+host+"/8", "--option", "bind interfaces only=yes",
		"--option", "vfs objects=dfs_samba4 acl_xattr xattr_tdb", // the file system may have no ACLs
		"--option", "server services=kdc")
	d.tool(t, "domain", "passwordsettings", "set", "--account-lockout-threshold", fmt.Sprint(lockoutThreshold))

	server, err := startProcess(d.isolated("samba", "--interactive", "--model", "single", "--configfile", d.config(),
		"--option", "krb5 port="+port, "--option", "kpasswd port=0"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.kill)
	eventually(t, "Samba's KDC", func() error {
		if server.Ended() {
			t.Fatalf("Samba has ended:\n%s", server.Tail())
		}
		conn, err := net.Dial("tcp", d.address)
		if err == nil {
			conn.Close()
		}
		return err
	})
	return d
}

func (d domain) config() string { return d.path("etc/smb.conf") }

// isolated returns a command in a mount namespace of its own. Samba has its paths compiled in, so the unpacked packages
// must appear in /usr, and it must not find the host's /var and /run.
func (d domain) isolated(args ...string) *exec.Cmd {
	const script = `[ -z "$0" ] || mount -t overlay -o "lowerdir=$0/usr:/usr" overlay /usr
		for dir in /var/cache /var/lib /var/log /run; do mount -t tmpfs tmpfs $dir; done
		exec "$@"`
	cmd := exec.Command("unshare", append([]string{"--mount", "sh", "-ec", script, d.root}, args...)...)
	cmd.Dir = d.dir
	cmd.Env = []string{
		"PATH=/usr/sbin:/usr/bin:" + os.Getenv("PATH"), "LD_LIBRARY_PATH=" + d.libraries("/lib"),
		"KRB5_CONFIG=" + d.profile, "PYTHONPYCACHEPREFIX=" + d.path("python"),
	}
	return cmd
}

// runOffline runs a program that works on the domain's files, without a network. It returns the output.
func (d domain) runOffline(t *testing.T, args ...string) string {
	t.Helper()
	out, err := d.isolated(append([]string{"unshare", "--net"}, args...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s\n%q: %v\nif a file is missing, %s", out, args, err, installSamba)
	}
	return string(out)
}

func (d domain) tool(t *testing.T, args ...string) string {
	t.Helper()
	return d.runOffline(t, append(append([]string{"samba-tool"}, args...), "--configfile", d.config())...)
}

func (d domain) addUser(t *testing.T, name string) {
	t.Helper()
	d.tool(t, "user", "create", name, "--random-password")
}

func (d domain) exportKeytab(t *testing.T, file, principal string) {
	t.Helper()
	d.tool(t, "domain", "exportkeytab", d.path(file), "--principal", principal)
}

// set replaces an attribute of a user. The value "" removes it.
func (d domain) set(t *testing.T, user, attribute, value string) {
	t.Helper()
	change := fmt.Sprintf("dn: CN=%s,CN=Users,DC=kafka,DC=test\nchangetype: modify\nreplace: %s\n", user, attribute)
	if value != "" {
		change += attribute + ": " + value + "\n"
	}
	writeFile(t, d.path("change.ldif"), change)
	d.runOffline(t, "ldbmodify", "--url", d.path("private/sam.ldb"), d.path("change.ldif"))
}

// wrongKeys returns the count that the domain compares with lockoutThreshold.
func (d domain) wrongKeys(t *testing.T, user string) string {
	t.Helper()
	account := d.tool(t, "user", "show", user)
	count := regexp.MustCompile(`(?m)^badPwdCount: (\d+)$`).FindStringSubmatch(account)
	if count == nil {
		t.Fatalf("the account has no badPwdCount:\n%s", account)
	}
	return count[1]
}

// slowRoute returns another address of the KDC, for TCP and UDP. The KDC gets each request at once, and the client
// gets the response after the delay.
func (d domain) slowRoute(t *testing.T, delay time.Duration) string {
	t.Helper()
	address := harness.FreshAddress()
	streams, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { streams.Close() })
	datagrams, err := net.ListenPacket("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { datagrams.Close() })

	relay := func(request []byte) []byte {
		defer time.Sleep(delay)
		conn, err := net.Dial("tcp", d.address)
		if err != nil {
			return nil
		}
		defer conn.Close()
		writeKerberosFrame(conn, request)
		return readKerberosFrame(conn)
	}
	go func() {
		for {
			conn, err := streams.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				writeKerberosFrame(conn, relay(readKerberosFrame(conn)))
			}()
		}
	}()
	go func() {
		for {
			request := make([]byte, 1<<16)
			size, client, err := datagrams.ReadFrom(request)
			if err != nil {
				return
			}
			go func() { datagrams.WriteTo(relay(request[:size]), client) }()
		}
	}()
	return address
}

// readKerberosFrame returns as much of a message as arrives. The receiver reports one that is incomplete.
func readKerberosFrame(conn net.Conn) []byte {
	var size uint32
	binary.Read(conn, binary.BigEndian, &size)
	message, _ := io.ReadAll(io.LimitReader(conn, int64(size)))
	return message
}

func writeKerberosFrame(conn net.Conn, message []byte) {
	conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(message))), message...))
}
