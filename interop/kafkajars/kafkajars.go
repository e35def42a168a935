// Package kafkajars fetches the jars of Apache Kafka with Maven, once per version, into the user's cache directory.
// Environment variables change the defaults:
//
//	INTEROP_KAFKA  the version (default: the one in pom.xml)
//	INTEROP_CACHE  the directory for the jars (default: kstorage in the user's cache directory)
package kafkajars

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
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
	cache := os.Getenv("INTEROP_CACHE")
	if cache == "" {
		user, err := os.UserCacheDir()
		if err != nil {
			return "", fmt.Errorf("find a cache directory for Kafka's jars (INTEROP_CACHE sets one): %w", err)
		}
		cache = filepath.Join(user, "kstorage")
	}
	dir = filepath.Join(cache, "kafka-"+version)
	err = checkJava()
	if _, missing := os.Stat(dir); missing != nil {
		err = errors.Join(err, checkMaven())
		if err == nil {
			err = fetch(pom, version, dir)
		}
	}
	return dir, err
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

// lock waits until no other test fetches into cache, because two runs of Maven can corrupt its local repository.
// Closing the file releases the lock.
func lock(cache string) (*os.File, error) {
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return nil, err
	}
	file, err := os.Open(cache)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX); err != nil {
		file.Close()
		return nil, fmt.Errorf("lock %s: %w", cache, err)
	}
	return file, nil
}

// fetch fills dir. Maven first puts the jars into a temporary directory beside it, so dir exists only when it is
// complete.
func fetch(pom, version, dir string) error {
	locked, err := lock(filepath.Dir(dir))
	if err != nil {
		return err
	}
	defer locked.Close()
	if _, err := os.Stat(dir); err == nil { // another test has fetched it meanwhile
		return nil
	}
	partial, err := os.MkdirTemp(filepath.Dir(dir), "partial-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(partial)
	fmt.Fprintf(os.Stderr, "fetching Apache Kafka %s with Maven into %s\n", version, dir)
	mvn := exec.Command("mvn", "-q", "-B", "-f", pom, "-Dkafka.version="+version,
		"dependency:copy-dependencies", "-DincludeScope=runtime", "-DoutputDirectory="+partial)
	// Maven ends before the optimizing compiler pays off. The user's options come last, and win.
	mvn.Env = append(os.Environ(), "MAVEN_OPTS=-XX:TieredStopAtLevel=1 "+os.Getenv("MAVEN_OPTS"))
	if out, err := mvn.CombinedOutput(); err != nil {
		return fmt.Errorf("fetch Apache Kafka %s: %w\n%s", version, err, out)
	}
	if err := os.Chmod(partial, 0o755); err != nil {
		return err
	}
	return os.Rename(partial, dir)
}
