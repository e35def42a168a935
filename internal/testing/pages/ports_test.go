package pages

import (
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"kstorage/internal/testing/cluster"
)

// substitutes maps the ports of a page, such as ":9092", to reserved ones. A page needs that on cluster.SharedHost,
// where its kfeatures upgrade could otherwise reach the developer's own Kafka. The nil map changes no port.
type substitutes map[string]string

var (
	pagePort = regexp.MustCompile(`:9\d{3}\b`)
	anyPort  = regexp.MustCompile(`:\d+\b`)
)

// apply replaces the ports in a command or a file. It reserves a substitute when it first meets a port.
func (s substitutes) apply(text string) string {
	if s == nil {
		return text
	}
	return pagePort.ReplaceAllStringFunc(text, func(port string) string {
		if s[port] == "" {
			s[port] = ":" + strconv.Itoa(cluster.FreshPort())
		}
		return s[port]
	})
}

// revert puts the ports of the page back into the output of a command.
func (s substitutes) revert(text string) string {
	return anyPort.ReplaceAllStringFunc(text, func(found string) string {
		for port, substitute := range s {
			if found == substitute {
				return port
			}
		}
		return found
	})
}

// The commands of the quick pages would also pass on Kafka's usual ports, as long as no Kafka runs on the machine.
func TestQuickPagesLeaveKafkasPorts(t *testing.T) {
	for _, name := range quickPages {
		t.Run(filepath.Base(name), func(t *testing.T) { checkPorts(t, name) })
	}
}

func checkPorts(t *testing.T, page string) {
	steps, err := loadSteps(page)
	check(t, err)
	r := &runner{examples: root + "examples", dir: t.TempDir()}
	r.settle(t, cluster.SharedHost)
	texts := map[string]string{"the script": r.script(steps)}
	files, err := filepath.Glob(filepath.Join(r.dir, "examples/*.properties"))
	check(t, err)
	for _, file := range files {
		texts[filepath.Base(file)] = read(t, file)
	}
	for name, text := range texts {
		if found := regexp.MustCompile(`:909\d\b`).FindString(text); found != "" {
			t.Errorf("%s has the port %s", name, found)
		}
	}
	const listener = "CONTROLLER://" + cluster.SharedHost + ":9093"
	if text := r.ports.revert(texts["standalone.properties"]); !strings.Contains(text, listener) {
		t.Errorf("with the ports of the page, standalone.properties lacks %s:\n%s", listener, text)
	}
}
