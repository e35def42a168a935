//go:build interop

package main

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"kstorage/internal/config"
	"kstorage/internal/config/javaprops"
)

const listsDir = "testdata/golden/lists"

const listsHeader = `# Recorded with Apache Kafka %s: make record KAFKA=%[1]s ONLY=lists
# Each line has the exit code of kafka-storage format, a node, and the line that was added to NODE.properties.
`

// listType is the number of a list's type in DescribeConfigs.
const listType = 7

// recordLists gives each list the mistakes of a template, on each kind of node, and records whether the tool formats.
func recordLists(k *kafka) error {
	defaults, err := k.listDefaults()
	if err != nil {
		return err
	}
	var text strings.Builder
	fmt.Fprintf(&text, listsHeader, k.version)
	for _, name := range []string{"broker", "combined", "controller"} {
		node, err := readListNode(name)
		if err != nil {
			return err
		}
		for _, key := range slices.Sorted(maps.Keys(defaults)) {
			list, err := k.acceptedList(node, key, defaults[key])
			if err != nil {
				return err
			}
			for _, line := range node.linesWithMistakes(key, list) {
				exit, err := k.formatExit(node.text + line + "\n")
				if err != nil {
					return err
				}
				fmt.Fprintf(&text, "%d %s %s\n", exit, name, line)
			}
		}
	}
	return writeFile(filepath.Join(listsDir, k.release+".txt"), []byte(text.String()))
}

// listDefaults returns the lists of the release with their defaults. It adds the lists of our table, which an older
// release may lack, or may define as strings.
func (k *kafka) listDefaults() (defaults map[string]string, err error) {
	if err := k.table("lists", &defaults); err != nil {
		return nil, err
	}
	file, err := config.Load(settingsData+"/combined.properties", os.LookupEnv)
	if err != nil {
		return nil, err
	}
	for _, e := range (config.Node{File: file}).Settings() {
		if _, ok := defaults[e.Name]; !ok && e.Type == listType {
			defaults[e.Name] = ""
		}
	}
	return defaults, nil
}

// listNode is the valid file of a node.
type listNode struct {
	file   string
	text   string
	values map[string]string
}

func readListNode(name string) (listNode, error) {
	file := filepath.Join(listsDir, name+".properties")
	text, err := os.ReadFile(file)
	if err != nil {
		return listNode{}, err
	}
	properties, err := javaprops.Parse(text)
	node := listNode{file, string(text), map[string]string{}}
	for _, p := range properties {
		node.values[p.Key] = p.Value
	}
	return node, err
}

// acceptedList finds a value of key with which the tool formats, so that only a mistake can cause a refusal. A list
// that takes no arbitrary entry may refer to another setting, as early.start.listeners does.
func (k *kafka) acceptedList(node listNode, key, fallback string) (string, error) {
	candidates := []string{cmp.Or(node.values[key], fallback, "a,b")}
	for _, other := range slices.Sorted(maps.Keys(node.values)) {
		candidates = append(candidates, node.values[other])
	}
	for _, list := range candidates {
		exit, err := k.formatExit(node.text + key + "=" + list + "\n")
		if err != nil || exit == 0 {
			return list, err
		}
	}
	return "", fmt.Errorf("the tool refuses each of %q for %s: set it in %s", candidates, key, node.file)
}

// linesWithMistakes sets key to the valid list, and to each of its mistakes. A setting of TLS or SASL is also set for
// the listener between brokers alone.
func (n listNode) linesWithMistakes(key, list string) (lines []string) {
	keys := []string{key}
	if strings.HasPrefix(key, "ssl.") || strings.HasPrefix(key, "sasl.") {
		listener := cmp.Or(n.values["inter.broker.listener.name"], "PLAINTEXT")
		keys = append(keys, "listener.name."+strings.ToLower(listener)+"."+key)
	}
	for _, key := range keys {
		for _, value := range withMistakes(list) {
			lines = append(lines, key+"="+value)
		}
	}
	return lines
}

// withMistakes returns list, the empty list, lists with an empty entry, and lists with text before an address.
func withMistakes(list string) []string {
	first, rest, _ := strings.Cut(list, ",")
	values := []string{list, "", ",", list + ",", "," + list, first + ",," + rest}
	const host = "localhost:"
	if strings.Contains(list, host) {
		for _, before := range []string{"1@", "CONTROLLER://", "the ", `"`} {
			values = append(values, strings.Replace(list, host, before+host, 1))
		}
	}
	return values
}
