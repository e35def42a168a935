package kafkajars

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// quickCompiler turns off the optimizing compiler. A JVM of the tests ends before that pays off.
const quickCompiler = "-XX:TieredStopAtLevel=1"

// flags are the options of every JVM.
var flags = []string{
	// The machine may have only two cores, and runs several JVMs.
	"-Xmx512m", "-XX:+UseSerialGC", "-XX:-UsePerfData", quickCompiler,
	// Verifying the bytecode of Kafka's jars would take a quarter of a tool's time.
	"-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote",
	// A warning about the class archive would go to standard output, which the tests parse.
	"-Xlog:cds*=off",
	// The results must not depend on the machine. The encoding is left open, because a recording uses the locale C.
	"-Djava.awt.headless=true", "-Duser.timezone=UTC",
}

// A JVM composes the commands that run the classes of one release.
type JVM struct {
	classPath []string // has no wildcard, whose order would depend on the file system
	logConfig string
	archive   string // "": the JVM has no class archive
}

// NewJVM returns a JVM for the directory jars, without a class archive. logConfig is the path of log4j2.properties.
func NewJVM(jars, logConfig string) (JVM, error) {
	logConfig, err := filepath.Abs(logConfig)
	if err != nil {
		return JVM{}, err
	}
	entries, err := os.ReadDir(jars)
	if err != nil {
		return JVM{}, err
	}
	j := JVM{logConfig: logConfig}
	for _, e := range entries {
		// Without this binding to Log4j 1, Kafka 3.9 logs through Log4j 2 as the newer releases do.
		if !strings.HasPrefix(e.Name(), "slf4j-reload4j") {
			j.classPath = append(j.classPath, filepath.Join(jars, e.Name()))
		}
	}
	return j, nil
}

// WithClasses returns a JVM that also has the classes in dir.
func (j JVM) WithClasses(dir string) JVM {
	j.classPath = slices.Concat(j.classPath, []string{dir})
	return j
}

// WithOverrides returns a JVM in which the classes in dirs replace Kafka's. It cannot use a class archive.
func (j JVM) WithOverrides(dirs ...string) JVM {
	j.classPath = slices.Concat(dirs, j.classPath)
	j.archive = ""
	return j
}

// Command returns a java command. args are further options of the JVM, then a class and its arguments. logLevel is the
// value of interop.log.level in log4j2.properties.
func (j JVM) Command(logLevel string, args ...string) *exec.Cmd {
	options := []string{
		"-Dlog4j2.configurationFile=" + j.logConfig, "-Dinterop.log.level=" + logLevel, "-cp", j.joinedClassPath(),
	}
	if j.archive != "" {
		options = append(options, "-XX:SharedArchiveFile="+j.archive)
	}
	return exec.Command("java", slices.Concat(flags, options, args)...)
}

// Compile compiles Java source files against the JVM's class path, into dir.
func (j JVM) Compile(dir string, sources ...string) error {
	options := []string{"-J" + quickCompiler, "-proc:none", "-cp", j.joinedClassPath(), "-d", dir}
	if out, err := exec.Command("javac", append(options, sources...)...).CombinedOutput(); err != nil {
		return fmt.Errorf("compile %q: %w\n%s", sources, err, out)
	}
	return nil
}

func (j JVM) joinedClassPath() string {
	return strings.Join(j.classPath, string(filepath.ListSeparator))
}
