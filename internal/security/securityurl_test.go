package security

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kstorage/internal/base/problem"
	"kstorage/internal/base/textfile"
)

const (
	disablesTLS12 = "jdk.tls.disabledAlgorithms=TLSv1.2\n"
	namesTLS12    = `"TLSv1.2" in jdk.tls.disabledAlgorithms`
)

// enterFiles writes files into a new directory, makes it the working directory, and returns its path.
func enterFiles(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	t.Chdir(dir)
	for name, text := range files {
		err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600))
		if err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// checkSecurityOption checks the warning for a value of -Djava.security.properties. If what is "", there must be none.
func checkSecurityOption(t *testing.T, value, what string) {
	t.Helper()
	warning := newClient(t, `JAVA_TOOL_OPTIONS="-Djava.security.properties=`+value+`"`).Warnings()
	p, _ := errors.AsType[*problem.Problem](warning)
	switch {
	case what == "" && warning == nil:
	case what == "", !errors.Is(warning, ErrNotEnforced), !strings.Contains(p.What, what):
		t.Errorf("%s: want %q, got %v", value, what, warning)
	case strings.Contains(warning.Error(), "topsecret"):
		t.Errorf("the warning shows a password: %v", warning)
	}
}

// In Temurin 25.0.3, Security.getProperty showed that Java reads the local files of the cases with a restriction.
func TestURLsOfSecurityProperties(t *testing.T) {
	dir := enterFiles(t, map[string]string{
		"strict": disablesTLS12, "a b/strict": disablesTLS12, "a+b": disablesTLS12, "100%": disablesTLS12,
		"file:literal": disablesTLS12, "a b/harmless": "networkaddress.cache.ttl=30\n",
	})
	dir = (&url.URL{Path: dir}).EscapedPath()
	for _, test := range []struct{ value, what string }{
		{"file:" + dir + "/strict", namesTLS12},
		{"file://" + dir + "/strict", namesTLS12},
		{"file://localhost" + dir + "/strict", namesTLS12},
		{"=FILE://LocalHost" + dir + "/strict", namesTLS12},
		{"file://~" + dir + "/strict", namesTLS12},
		{"file:" + dir + "/a%20b/strict", namesTLS12},
		{"file:" + dir + "/a b/strict", namesTLS12},
		{"file:" + dir + "/strict?query#fragment", namesTLS12},
		{"file:a%20b/strict", namesTLS12},
		{"file:a+b", namesTLS12},
		// A path that exists is no URL.
		{"100%", namesTLS12},
		{"file:literal", namesTLS12},
		// These restrict nothing.
		{"file://localhost" + dir + "/a%20b/harmless", ""},
		{"file://localhost" + dir + "/missing", ""},
		{"file://host.invalid" + dir + "/strict", ""},
		{"a%20b/strict", ""},
		{"classpath:strict", ""},
		{"http", ""},
		// These may hide a restriction.
		{"https://user:topsecret@host.invalid/strict", `begins with "https:"`},
		{"jar:file:" + dir + "/conf.jar!/strict", `begins with "jar:"`},
		{"url:file:strict", `begins with "url:"`},
		{"file:" + dir + "/strict#%zz", "malformed"},
		{"file:100%", "malformed"},
	} {
		checkSecurityOption(t, test.value, test.what)
	}
}

func TestLargeSecurityProperties(t *testing.T) {
	enterFiles(t, map[string]string{
		"large":     strings.Repeat("#", textfile.MaxBytes) + "\n" + disablesTLS12,
		"including": "include large",
	})
	checkSecurityOption(t, "large", "larger than 8 MiB")
	checkSecurityOption(t, "including", "larger than 8 MiB")
}

func TestLimitsOfIncludes(t *testing.T) {
	files := map[string]string{
		"nested0": disablesTLS12, "doubled0": "",
		"flat100": strings.Repeat("include nested0\n", 100), "flat101": strings.Repeat("include nested0\n", 101),
	}
	for i := range 17 {
		files[fmt.Sprint("nested", i+1)] = fmt.Sprintf("include nested%d\n", i)
		files[fmt.Sprint("doubled", i+1)] = strings.Repeat(fmt.Sprintf("include doubled%d\n", i), 2)
	}
	enterFiles(t, files)
	checkSecurityOption(t, "nested16", namesTLS12)
	checkSecurityOption(t, "nested17", "more than 16 nested includes")
	checkSecurityOption(t, "flat100", namesTLS12)
	checkSecurityOption(t, "flat101", "more than 100 includes")
	checkSecurityOption(t, "doubled8", "more than 100 includes")
}
