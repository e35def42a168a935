package main

import (
	"os"
	"strings"
	"testing"

	"kstorage/internal/base/shell"
)

func TestWriteProgram(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/F", []byte(strings.ReplaceAll(combined, "://:", "://c:")), 0o600))
	const format = "kstorage format -c F -g -t K1hPz5rNQ3ODiMrn4pLjMA --write-program bin/kstorage"
	for _, step := range []struct{ name, script string }{
		{"a refused run leaves no file", "mkdir bin && ! " + format + ` && test -z "$(ls -A bin)"`},
		{"the copy runs the check before Kafka's start",
			format + ` -s --write-config out && test "$(ls -A bin)" = kstorage && bin/kstorage format --auto out`},
		{"an equal file stays, with the mode of any umask",
			"chmod 700 bin/kstorage && ln bin/kstorage equal && " + format + " -s && test bin/kstorage -ef equal"},
		{"a copy that cannot run is replaced", "chmod 600 bin/kstorage && " + format + " -s && bin/kstorage --version"},
		{"another program is replaced, and stays whole for a process that has opened it",
			"rm bin/kstorage && cp F bin/kstorage && chmod 755 bin/kstorage && ln bin/kstorage opened && " +
				format + ` -s && cmp F opened && cmp "$SELF" bin/kstorage`},
	} {
		if _, stderr, rc := inShell(t, shell.Program("cd", dir).String()+" && "+step.script); rc != 0 {
			t.Fatalf("%s: exit code %d\n%s", step.name, rc, stderr)
		}
	}
}
