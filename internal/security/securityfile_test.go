package security

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kstorage/internal/base/problem"
)

// The cases resolve as in Temurin 25.0.3, whose Security.getProperty showed which file had set a property last.
func TestIncludedSecurityProperties(t *testing.T) {
	const strict, harmless = "jdk.tls.disabledAlgorithms=TLSv1.2\n", "jdk.tls.disabledAlgorithms=SSLv3\n"
	const restricts, unreadable = `"TLSv1.2" in jdk.tls.disabledAlgorithms`, "cannot read the included"
	t.Chdir(t.TempDir())
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"conf/strict": "# a comment\n" + strict, "conf/harmless": harmless, "conf/profile": harmless,
		"conf/profile-fips": strict, "conf/malformed": `a=\u`, "conf/back": "include main",
		"harmless": strict, "other/harmless": strict, "other/nested": "include harmless",
		"jdk/conf/security/java.security": ofJava25, "jdk/conf/security/fips": strict,
	} {
		err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600))
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("../other/nested", "conf/link"); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name, main  string
		options     string // more options of the JVM
		javaHome    string
		what, where string // "": no warning
	}{
		{name: "a restriction", main: "include strict", what: restricts, where: "conf/strict line 2 "},
		{name: "another separator", main: "include=strict", what: restricts},
		{name: "another key", main: "Include strict"},
		{name: "an absolute path", main: "include " + dir + "/conf/strict", what: restricts},
		{name: "relative to the file, not to the working directory", main: "include harmless"},
		{name: "relative to the included file", main: "include ../other/nested", what: restricts},
		{name: "relative to the target of a link", main: "include link", what: restricts, where: "other/harmless"},
		{name: "a later line wins", main: "include strict\n" + harmless},
		{name: "a later include wins", main: strict + "include harmless"},
		{name: "each include counts", main: "include strict\ninclude /dev/null", what: restricts},
		{name: "twice is no cycle", main: "include harmless\ninclude harmless"},
		{name: "a property", main: "include profile${p}", options: "-Dp=-fips", what: restricts},
		{name: "a property without a value is empty", main: "include profile${p}"},
		{name: "the separator", main: "include ..${/}other${file.separator}harmless", what: restricts},
		{name: "the working directory", main: "include ${user.dir}/harmless", what: restricts},
		{name: "the JDK's own file, without a JDK", main: "include ${java.home}/conf/security/java.security"},
		{name: "the JDK's own file", main: strict + "include ${java.home}/conf/security/java.security", javaHome: "/jdk"},
		{name: "the same in a stale JAVA_HOME", main: "include ${java.home}/conf/security/java.security", javaHome: "/old"},
		{name: "a file of the JDK", main: "include ${java.home}/conf/security/fips", javaHome: "/jdk", what: restricts},
		{name: "the same without a JDK", main: "include ${java.home}/conf/security/fips", what: "${java.home}"},
		{name: "another property of the JVM", main: "include profile${os.name}", what: "${os.name}"},
		{name: "a malformed file", main: "include malformed", what: "cannot read the security", where: "conf/malformed"},
		// Java does not start with these.
		{name: "a missing file", main: "\ninclude missing", what: unreadable, where: "conf/main line 2 "},
		{name: "a directory", main: "include ../other", what: unreadable},
		{name: "no path", main: "include", what: unreadable},
		{name: "a URL", main: "include file://" + dir + "/conf/harmless", what: unreadable},
		{name: "a cycle", main: "include back", what: "includes itself", where: "conf/back line 1 "},
		// Java expands the option too, and ignores it if a property has no value.
		{name: "a property in the option", main: strict, what: restricts,
			options: "-Dd=conf -Djava.security.properties=${d}/main"},
		{name: "the same without a value", main: strict, options: "-Djava.security.properties=conf/main${d}"},
		{name: "the same with a property of the JVM", what: "${java.home}",
			options: "-Djava.security.properties=${java.home}/conf/security/fips"},
	} {
		t.Run(test.name, func(t *testing.T) {
			if err := os.WriteFile("conf/main", []byte(test.main), 0o600); err != nil {
				t.Fatal(err)
			}
			lines := []string{"KAFKA_OPTS=-Djava.security.properties=conf/main " + test.options}
			if test.javaHome != "" {
				lines = append(lines, "JAVA_HOME="+dir+test.javaHome)
			}
			warning := newClient(t, lines...).Warnings()
			if test.what == "" {
				if warning != nil {
					t.Fatal(warning)
				}
				return
			}
			p, _ := errors.AsType[*problem.Problem](warning)
			if !errors.Is(warning, ErrNotEnforced) || !strings.Contains(p.What, test.what) ||
				!strings.Contains(p.Where, test.where) {
				t.Errorf("want %q at %q, got %#v", test.what, test.where, p)
			}
		})
	}
}
