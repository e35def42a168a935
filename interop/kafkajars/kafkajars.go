// Package kafkajars fetches the jars of Apache Kafka with Maven, once per version, into the user's cache directory.
// It also owns the flags, the class path and the class archive of each JVM that runs them in a test.
// Environment variables change the defaults:
//
//	INTEROP_KAFKA  the version (default: the one in pom.xml)
//	INTEROP_CACHE  the directory for the jars and archives (default: kstorage in the user's cache directory)
package kafkajars

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
)

// Get returns the version of Kafka and the directory with its jars and their dependencies. It fetches them if they are
// not there. pom is the path of the pom.xml that names them. An error says what is missing on this machine.
func Get(pom string) (version, dir string, err error) {
	version, err = versionOf(pom)
	if err != nil {
		return "", "", err
	}
	dir, err = Version(pom, version)
	return version, dir, err
}

// Version is Get for the given version of Kafka.
func Version(pom, version string) (dir string, err error) {
	cache, err := cacheDir()
	if err != nil {
		return "", err
	}
	dir = filepath.Join(cache, "kafka-"+version)
	err = checkJavaOnce()
	if !exists(dir) {
		err = errors.Join(err, checkMaven())
	}
	if err != nil {
		return "", err
	}
	return dir, createOnce(dir, func(partial string) error {
		fmt.Fprintf(os.Stderr, "fetching the jars of %s with Maven into %s\n", pom, dir)
		return fetch(pom, version, partial)
	})
}

// Pinned is Version for a pom.xml that names all its versions itself. The name of the directory has the file's hash, so
// a change fetches again.
func Pinned(pom string) (dir string, err error) {
	text, err := os.ReadFile(pom)
	if err != nil {
		return "", err
	}
	return Version(pom, fmt.Sprintf("tests-%.4x", sha256.Sum256(text)))
}

func versionOf(pom string) (string, error) {
	if version := os.Getenv("INTEROP_KAFKA"); version != "" {
		return version, nil
	}
	text, err := os.ReadFile(pom)
	if err != nil {
		return "", err
	}
	match := regexp.MustCompile(`<kafka.version>(.*)</kafka.version>`).FindSubmatch(text)
	if match == nil {
		return "", fmt.Errorf("%s has no kafka.version", pom)
	}
	return string(match[1]), nil
}

// checkJavaOnce saves the start of a JVM in each further test.
var checkJavaOnce = sync.OnceValue(checkJava)

func checkJava() error {
	const fix = "install a JDK, version 17 or newer, and put its bin directory on the PATH " +
		"(Debian: apt-get install openjdk-17-jdk-headless)"
	if _, err := exec.LookPath("java"); err != nil {
		return fmt.Errorf("no java on the PATH: %s", fix)
	}
	out, err := exec.Command("javac", "-version").CombinedOutput()
	if err != nil {
		return fmt.Errorf("no javac on the PATH: %s", fix)
	}
	match := regexp.MustCompile(`javac (\d+)`).FindSubmatch(out)
	if match == nil {
		return fmt.Errorf("javac -version prints %q, which has no version: %s", bytes.TrimSpace(out), fix)
	}
	if major, _ := strconv.Atoi(string(match[1])); major < 17 {
		return fmt.Errorf("javac has version %d, but Kafka's servers need 17: %s", major, fix)
	}
	return nil
}

func checkMaven() error {
	if _, err := exec.LookPath("mvn"); err != nil {
		return errors.New("no mvn on the PATH, which fetches Kafka's jars: install Maven (Debian: apt-get install maven)")
	}
	return nil
}

// fetch creates dir with the jars.
func fetch(pom, version, dir string) error {
	mvn := exec.Command("mvn", "-q", "-B", "-f", pom, "-Dkafka.version="+version,
		"dependency:copy-dependencies", "-DincludeScope=runtime", "-DoutputDirectory="+dir)
	// The user's options come last, and win.
	mvn.Env = append(os.Environ(), "MAVEN_OPTS="+quickCompiler+" "+os.Getenv("MAVEN_OPTS"))
	if out, err := mvn.CombinedOutput(); err != nil {
		return fmt.Errorf("fetch Apache Kafka %s: %w\n%s", version, err, out)
	}
	return os.Chmod(dir, 0o755)
}
