package recipes

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// writtenFile captures the path of --write-config, in a command or in a list of YAML.
var writtenFile = regexp.MustCompile(`--write-config[ ,=]+(/[\w./-]+)`)

// --write-config accepts a password such as ${env:PW} without its variable. So a recipe that writes Kafka's file must
// run format --auto on that file, and start the server only if that succeeds.
func TestWrittenFileIsCheckedBeforeKafkaStarts(t *testing.T) {
	found := 0
	for path, text := range pagesAndExamples(t) {
		recipes := []string{text}
		if strings.HasSuffix(path, ".md") {
			recipes = block.FindAllString(text, -1)
		}
		for _, recipe := range recipes {
			for _, written := range writtenFile.FindAllStringSubmatch(recipe, -1) {
				found++
				if !checkedStart(written[1]).MatchString(recipe) {
					t.Errorf("%s starts Kafka without format --auto %s", path, written[1])
				}
			}
		}
	}
	if found == 0 {
		t.Error("no recipe has --write-config")
	}
}

// checkedStart matches a script that runs format --auto on a file, perhaps in the background, and then Kafka.
func checkedStart(file string) *regexp.Regexp {
	file = regexp.QuoteMeta(file)
	return regexp.MustCompile(`kstorage format --auto (--timeout \w+ )?` + file +
		` (&\s+wait \$+! )?&&\s+exec \S+ ` + file)
}

// pagesAndExamples returns the texts of the manual and the examples, by their paths.
func pagesAndExamples(t *testing.T) map[string]string {
	texts := map[string]string{}
	for _, pattern := range []string{"README.md", "docs/*.md", "examples/*.*", "examples/*/*.*"} {
		paths, err := filepath.Glob("../../../" + pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range paths {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			texts[path] = string(text)
		}
	}
	return texts
}
