//go:build interop

package kafkajars

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Java silently ignores an archive that does not fit, and the tests would only get slower.
func TestArchiveIsUsed(t *testing.T) {
	const logConfig = "../java/log4j2.properties"
	for _, version := range []string{Patches[0], Patches[len(Patches)-1]} {
		jars, err := Version("../pom.xml", version)
		must(t, err)
		SkipUnlessArchivable(t, jars)
		t.Run(version+"/command", func(t *testing.T) {
			jvm, err := NewArchivedJVM(jars, logConfig)
			must(t, err)
			requireArchive(t, jvm.WithClasses(t.TempDir()).Command("off", serverClass, "--version"))
		})
		t.Run(version+"/script", func(t *testing.T) {
			bin := t.TempDir()
			must(t, WriteScripts(bin, jars, logConfig))
			requireArchive(t, exec.Command(filepath.Join(bin, "kafka-server-start.sh"), "--version"))
		})
	}
}

func requireArchive(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	cmd.Env = append(os.Environ(), "JAVA_TOOL_OPTIONS=-Xlog:class+load")
	out, err := cmd.Output()
	must(t, err)
	line := regexp.MustCompile(`kafka\.Kafka source: .*`).FindString(string(out))
	if !strings.Contains(line, "shared objects file") {
		t.Errorf("the class does not come from the archive: %q", line)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
