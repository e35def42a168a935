//go:build parts

package kafkatests

import (
	"archive/zip"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kstorage/interop/kafkajars"
)

// fetchJars returns the directory with the jars of pom.xml.
func fetchJars(t *testing.T) string {
	dir, err := kafkajars.Pinned("pom.xml")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// clusterAnnotation is how a class file names an annotation of cluster tests. A subclass that only repeats its parent's
// tests with other settings has just @ClusterTestDefaults.
var clusterAnnotation = regexp.MustCompile(`kafka/common/test/api/Cluster(Test|Tests|Template|TestDefaults);`)

// findClasses returns the full names of all classes with cluster tests, by their simple names.
func findClasses(t *testing.T, jars string) map[string]string {
	testJars, err := filepath.Glob(filepath.Join(jars, "*-test.jar"))
	if err != nil {
		t.Fatal(err)
	}
	classes := map[string]string{}
	for _, jar := range testJars {
		files, err := annotatedFiles(jar)
		if err != nil {
			t.Fatalf("read %s: %v", jar, err)
		}
		for _, file := range files {
			name := strings.TrimSuffix(file, ".class")
			simple := path.Base(name)
			if other, taken := classes[simple]; taken {
				t.Fatalf("%s and %s have the same simple name, so expected.txt cannot distinguish them", other, name)
			}
			classes[simple] = strings.ReplaceAll(name, "/", ".")
		}
	}
	return classes
}

func annotatedFiles(jar string) ([]string, error) {
	archive, err := zip.OpenReader(jar)
	if err != nil {
		return nil, err
	}
	defer archive.Close()
	var files []string
	for _, file := range archive.File {
		if !strings.HasSuffix(file.Name, ".class") {
			continue
		}
		content, err := fs.ReadFile(archive, file.Name)
		if err != nil {
			return nil, err
		}
		if clusterAnnotation.Match(content) {
			files = append(files, file.Name)
		}
	}
	return files, nil
}
