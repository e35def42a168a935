//go:build interop

package interop

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kstorage/internal/testing/programs"
	"kstorage/interop/kafkajars"
)

// lab has what all tests share. TestMain fills it, and no test changes it.
var lab struct {
	scratch   string // a temporary directory, in which JVMs run
	kstorage  string // the commands under test
	kfeatures string
	kafka     *release
	classes   string    // the directory with InteropHost
	logConfig string    // log4j2.properties for both kinds of JVM
	tools     *toolHost // runs Kafka's command line tools
}

func TestMain(m *testing.M) {
	var err error
	lab.scratch, err = os.MkdirTemp("", "kstorage-interop-")
	if err == nil {
		err = fillLab()
	}
	code := 1
	if err != nil {
		fmt.Fprintf(os.Stderr, "interop: %v\n", err)
	} else {
		code = m.Run()
		lab.tools.stop()
	}
	os.RemoveAll(lab.scratch)
	os.Exit(code)
}

func fillLab() error {
	version, jars, err := kafkajars.Get("pom.xml")
	if err != nil {
		return err
	}
	lab.logConfig, err = filepath.Abs("java/log4j2.properties")
	if err != nil {
		return err
	}
	lab.classes = filepath.Join(lab.scratch, "classes")
	lab.kafka, err = newRelease(version, jars)
	if err != nil {
		return err
	}
	if err := lab.kafka.jvm.Compile(lab.classes, "java/InteropHost.java", "java/Traffic.java"); err != nil {
		return err
	}
	lab.tools = &toolHost{}

	lab.kstorage, err = programUnderTest("kstorage")
	if err != nil {
		return err
	}
	lab.kfeatures, err = programUnderTest("kfeatures")
	return err
}

// programUnderTest builds a program, unless the environment names one.
func programUnderTest(name string) (string, error) {
	if path := os.Getenv("INTEROP_" + strings.ToUpper(name)); path != "" {
		return path, nil
	}
	return programs.Build(lab.scratch, name)
}
