//go:build parts

// Package syntax gives the compose files to Docker Compose, and the workflows to actionlint. It needs no container
// engine.
package syntax

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/interop/examples/recipes"
	"kstorage/interop/parts"
)

const root = "../../.."

// service has the fields of a compose file's service that the tests read.
type service struct {
	Image       string
	Command     []string
	Environment map[string]string
}

// composeConfig returns the services of a compose file, as Compose resolves them. A warning fails the test.
func composeConfig(t *testing.T, text string) map[string]service {
	t.Helper()
	compose := parts.Program(t, "docker-compose", "install conda-forge's package docker-compose")
	cmd := exec.Command(compose, "--project-name", "test", "--file", "-", "config", "--format", "json")
	cmd.Dir = t.TempDir()
	// Neither the settings nor the engine of this machine may take part.
	cmd.Env = []string{"HOME=" + cmd.Dir, "DOCKER_HOST=unix://" + filepath.Join(cmd.Dir, "none")}
	cmd.Stdin = strings.NewReader(text)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil || stderr.Len() > 0 {
		t.Fatalf("docker-compose config: %v\n%s", err, &stderr)
	}
	var project struct{ Services map[string]service }
	if err := json.Unmarshal(out, &project); err != nil || len(project.Services) == 0 {
		t.Fatalf("docker-compose config prints no services: %v\n%s", err, out)
	}
	return project.Services
}

func TestCompose(t *testing.T) {
	example := read(t, root+"/examples/compose.yaml")
	for image, text := range map[string]string{
		"kstorage":     example,
		"apache/kafka": recipes.WithKafkaControllers(example),
	} {
		services := composeConfig(t, text)
		for id := 1; id <= 3; id++ {
			s := services[fmt.Sprint("controller-", id)]
			hasOwnSettings := s.Environment["KAFKA_NODE_ID"] == fmt.Sprint(id)
			hasMergedSettings := s.Environment["KAFKA_LOG_DIRS"] == "/var/lib/kafka/log"
			if !strings.HasPrefix(s.Image, image) || !hasOwnSettings || !hasMergedSettings {
				t.Errorf("controller-%d of the image %s is %+v", id, image, s)
			}
		}
	}
}

// The page breaks the script of the command into several lines, which YAML must join.
func TestConvertedSetUps(t *testing.T) {
	page := recipes.Page(read(t, root+"/docs/docker.md"))
	script := regexp.MustCompile(`^sh -c kstorage format .* && exec \S+ /tmp/server.properties$`)
	for _, path := range glob(t, "interop/examples/testdata/*.yaml") {
		for _, mounted := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s mounted=%v", filepath.Base(path), mounted), func(t *testing.T) {
				converted, _ := page.Convert(read(t, path), mounted)
				for name, s := range composeConfig(t, converted) {
					if len(s.Command) != 3 || !script.MatchString(strings.Join(s.Command, " ")) {
						t.Errorf("%s has the command %q", name, s.Command)
					}
				}
			})
		}
	}
}

func TestWorkflows(t *testing.T) {
	actionlint := parts.Program(t, "actionlint", "install conda-forge's package actionlint")
	// actionlint would also use these two linters where a machine has them, so its result would depend on the machine.
	options := []string{"-shellcheck=", "-pyflakes="}
	args := slices.Concat(options, glob(t, "examples/github-workflow.yml"), glob(t, ".github/workflows/*"))
	if out, err := exec.Command(actionlint, args...).CombinedOutput(); err != nil {
		t.Fatalf("actionlint: %v\n%s", err, out)
	}
}

// glob returns the files of the repository that match a pattern. There must be at least one.
func glob(t *testing.T, pattern string) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(root, pattern))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	return paths
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
