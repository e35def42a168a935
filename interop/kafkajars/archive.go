package kafkajars

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"kstorage/internal/testing/cluster"
)

var serverStarted = regexp.MustCompile("Kafka Server started")

// NewArchivedJVM is NewJVM with an archive of the classes of a server, which halves the cost of a start. If the cache
// lacks the archive, it runs a server to create it.
func NewArchivedJVM(jars, logConfig string) (JVM, error) {
	j, err := NewJVM(jars, logConfig)
	if err != nil {
		return JVM{}, err
	}
	fingerprint, err := j.fingerprint()
	if err != nil {
		return JVM{}, err
	}
	archive := jars + "-" + fingerprint + ".jsa"
	if err := createOnce(archive, j.writeArchive); err != nil {
		return JVM{}, fmt.Errorf("create the class archive %s: %w", archive, err)
	}
	j.archive = archive
	return j, nil
}

// SkipUnlessArchivable skips a test of the class archive if Java cannot archive the jars below dir. Java 17 leaves out
// a jar whose URL escapes a character, such as a blank. All other tests then only run more slowly.
func SkipUnlessArchivable(t testing.TB, dir string) {
	t.Helper()
	path, err := filepath.EvalSymlinks(dir)
	if err != nil {
		t.Fatal(err)
	}
	if special := regexp.MustCompile(`[^\w/.@+-]`).FindString(path); special != "" {
		t.Skipf("Java may not archive the jars in %s, which has %q: set INTEROP_CACHE to another path", path, special)
	}
}

// fingerprint changes when the JVM needs a new archive. Java silently ignores an archive of another JDK, or of jars
// with other paths, sizes or file times, or in another order.
func (j JVM) fingerprint() (string, error) {
	java, err := exec.LookPath("java")
	if err != nil {
		return "", err
	}
	hash := sha256.New()
	fmt.Fprintln(hash, flags, j.classPath)
	for _, path := range append([]string{java}, j.classPath...) {
		info, err := os.Stat(path)
		if err != nil {
			return "", err
		}
		fmt.Fprintln(hash, info.Size(), info.ModTime().Unix())
	}
	return fmt.Sprintf("%.4x", hash.Sum(nil)), nil
}

// writeArchive starts and stops a server, which then writes the archive. The server's files lie beside the archive.
func (j JVM) writeArchive(archive string) error {
	config, err := j.formatNode(filepath.Dir(archive))
	if err != nil {
		return err
	}
	server, err := cluster.Start("Kafka", j.Command("info", "-XX:ArchiveClassesAtExit="+archive, serverClass, config))
	if err != nil {
		return err
	}
	defer server.Kill()
	if err := server.Await(serverStarted); err != nil {
		return err
	}
	if err := server.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	if _, err := server.End(); err != nil {
		return err
	}
	if _, err := os.Stat(archive); err != nil {
		return server.Fault("has written no archive")
	}
	return nil
}

// formatNode formats a combined node in dir, and returns the path of its configuration.
func (j JVM) formatNode(dir string) (string, error) {
	config := filepath.Join(dir, "server.properties")
	controller := cluster.FreshAddress()
	err := cluster.WriteProperties(config,
		"process.roles=broker,controller",
		"node.id=1",
		"listeners=PLAINTEXT://"+cluster.FreshAddress()+",CONTROLLER://"+controller,
		"controller.listener.names=CONTROLLER",
		"controller.quorum.voters=1@"+controller,
		"log.dirs="+filepath.Join(dir, "data"),
	)
	if err != nil {
		return "", err
	}
	format := j.Command("error", storageClass, "format", "--config", config, "--cluster-id", cluster.ID)
	if out, err := format.CombinedOutput(); err != nil {
		return "", fmt.Errorf("format a node: %w\n%s", err, out)
	}
	return config, nil
}
