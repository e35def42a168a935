//go:build interop

package interop

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	harness "kstorage/internal/testing/cluster"
)

// The realms of the tests. The nodes are in the first one. It trusts the second one, which trusts the third one.
const (
	nodeRealm    = "KAFKA.TEST"
	trustedRealm = "USERS.TEST"
	distantRealm = "FAR.TEST"
)

var kdcRealms = []string{nodeRealm, trustedRealm, distantRealm}

// kdc is an MIT KDC with files of its own. None of its programs reads /etc/krb5.conf or uses DNS.
type kdc struct {
	dir     string
	address string // on loopback
	profile string // the path of its krb5.conf, which also serves nodes and clients
	root    string // where Debian's packages are unpacked; "": they are installed
	log     *process
}

const installKDC = "install MIT Kerberos (Debian: krb5-kdc, krb5-admin-server and krb5-user), or unpack these " +
	"packages and their libraries into a directory as .ci/run does, and name it in INTEROP_KRB5"

// startKDC starts a KDC with the principal kafka/localhost, whose keytab is "kafka".
func startKDC(t *testing.T) *kdc {
	t.Helper()
	k := &kdc{dir: t.TempDir(), root: os.Getenv("INTEROP_KRB5")}
	k.address = harness.FreshAddress()
	k.profile = k.writeProfile(t, "krb5.conf", k.address, "")
	config := "[logging]\nkdc = STDERR\n[realms]\n"
	for _, realm := range kdcRealms {
		config += fmt.Sprintf("%s = {\ndatabase_name = %[2]s\nkey_stash_file = %[2]s.key\nmax_renewable_life = 1d\n"+
			"default_principal_flags = +preauth\nsupported_enctypes = aes256-cts aes128-cts aes256-sha2\n}\n",
			realm, k.path(realm))
	}
	if k.root != "" {
		config += "[dbmodules]\ndb_module_dir = " + k.libraries("/usr/lib") + "/krb5/plugins/kdb\n"
	}
	writeFile(t, k.path("realms.conf"), config)
	k.listenOn(t, k.address)
	for _, realm := range kdcRealms {
		k.run(t, "kdb5_util", "-r", realm, "create", "-s", "-P", "master")
	}
	for i, trusted := range kdcRealms[1:] {
		for _, realm := range kdcRealms[i : i+2] {
			k.admin(t, realm, "addprinc", "-pw", "trust", "krbtgt/"+kdcRealms[i]+"@"+trusted)
		}
	}
	k.addKeytab(t, "kafka", "kafka/localhost@"+nodeRealm, "-requires_preauth")
	k.log = k.serve(t)
	return k
}

func (k *kdc) path(name string) string { return filepath.Join(k.dir, name) }

// writeProfile writes a krb5.conf with the address of a KDC, and more lines for libdefaults. It returns its path.
func (k *kdc) writeProfile(t *testing.T, name, address, defaults string) string {
	text := "[libdefaults]\n" + defaults + "\ndefault_realm = " + nodeRealm + "\n" +
		"dns_lookup_kdc = false\ndns_lookup_realm = false\ndns_canonicalize_hostname = false\nrdns = false\n" +
		"[capaths]\n" + distantRealm + " = {\n" + nodeRealm + " = " + trustedRealm + "\n}\n[realms]\n"
	for _, realm := range kdcRealms {
		text += realm + " = {\nkdc = " + address + "\n}\n"
	}
	writeFile(t, k.path(name), text)
	return k.path(name)
}

// listenOn sets the address for the next call of serve.
func (k *kdc) listenOn(t *testing.T, address string) {
	writeFile(t, k.path("kdc.conf"), fmt.Sprintf("include %s\n[kdcdefaults]\nkdc_listen = %s\nkdc_tcp_listen = %[2]s\n",
		k.path("realms.conf"), address))
}

// serve starts a server for the realms, which ends with the test.
func (k *kdc) serve(t *testing.T, options ...string) *process {
	t.Helper()
	for _, realm := range kdcRealms {
		options = append(options, "-r", realm)
	}
	p, err := startProcess(k.command(t, "krb5kdc", append(options, "-n")...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.kill)
	if err := p.Await(regexp.MustCompile("commencing operation")); err != nil {
		t.Fatal(err)
	}
	return p
}

// libraries returns the unpacked directory for this architecture in a directory of libraries.
func (k *kdc) libraries(dir string) string {
	dirs, _ := filepath.Glob(k.root + dir + "/*-linux-*")
	return strings.Join(dirs, ":")
}

func (k *kdc) command(t *testing.T, program string, args ...string) *exec.Cmd {
	t.Helper()
	paths := []string{k.root + "/usr/sbin/" + program, k.root + "/usr/bin/" + program, program}
	i := slices.IndexFunc(paths, func(path string) bool {
		_, err := exec.LookPath(path)
		return err == nil
	})
	if i < 0 {
		t.Fatalf("%s is missing: %s", program, installKDC)
	}
	cmd := exec.Command(paths[i], args...)
	cmd.Env = []string{
		"KRB5_CONFIG=" + k.profile, "KRB5_KDC_PROFILE=" + k.path("kdc.conf"), "KRB5CCNAME=FILE:" + k.path("unused"),
		"KRB5RCACHEDIR=" + k.dir,
	}
	if k.root != "" {
		cmd.Env = append(cmd.Env, "LD_LIBRARY_PATH="+k.libraries("/usr/lib")+":"+k.libraries("/lib"))
	}
	return cmd
}

func (k *kdc) run(t *testing.T, program string, args ...string) {
	t.Helper()
	if out, err := k.command(t, program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %q: %v\n%s\nif a file is missing, %s", program, args, err, out, installKDC)
	}
}

func (k *kdc) admin(t *testing.T, realm string, command ...string) {
	t.Helper()
	k.run(t, "kadmin.local", append([]string{"-r", realm, "-p", "admin"}, command...)...)
}

// addKeytab adds a principal with the options of addprinc, and exports its keys to a file.
func (k *kdc) addKeytab(t *testing.T, file, principal string, options ...string) {
	t.Helper()
	_, realm, _ := strings.Cut(principal, "@")
	k.admin(t, realm, slices.Concat([]string{"addprinc", "-randkey"}, options, []string{principal})...)
	k.admin(t, realm, "ktadd", "-norandkey", "-k", k.path(file), principal)
}

// kinit writes a ticket cache for a principal with a keytab of the same name. It returns the path.
func (k *kdc) kinit(t *testing.T, name string, options ...string) string {
	t.Helper()
	cache := k.path(name + ".cache")
	k.run(t, "kinit", append(options, "-k", "-t", k.path(name), "-c", "FILE:"+cache, name)...)
	return cache
}

// issued returns how many tickets a client has got for a server. The KDC logs a ticket before it responds, and the
// request of kinit shows that all earlier lines have arrived.
func (k *kdc) issued(t *testing.T, client, server string) (count int) {
	t.Helper()
	before, _ := k.log.Lines(0)
	marker := fmt.Sprintf("marker-%s-%d", client, len(before))
	k.command(t, "kinit", marker).Run() // fails, because there is no such principal
	if err := k.log.Await(regexp.MustCompile(marker + "@")); err != nil {
		t.Fatal(err)
	}
	lines, _ := k.log.Lines(0)
	for _, line := range lines {
		if strings.Contains(line, "ISSUE") && strings.Contains(line, " "+client+"@"+nodeRealm+" for "+server) {
			count++
		}
	}
	return count
}

const kerberosModule = "com.sun.security.auth.module.Krb5LoginModule required "

// withKeytab returns the LoginModule for a principal with its keytab.
func (k *kdc) withKeytab(file, principal string) string {
	const options = `useKeyTab=true storeKey=true keyTab="%s" principal="%s";`
	return kerberosModule + fmt.Sprintf(options, k.path(file), principal)
}

func withCache(path string) string {
	return fmt.Sprintf(`%suseTicketCache=true ticketCache="%s";`, kerberosModule, path)
}

func profileOption(path string) string { return "-Djava.security.krb5.conf=" + path }
