//go:build interop

package main

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// facts is a set of short statements, such as "request Fetch version 18". Its keys are in lower case, because Go
// capitalizes some of Kafka's names differently.
type facts map[string]string

func (f facts) add(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	f[strings.ToLower(text)] = text
}

// subjects add the facts of one kind to both sides.
var subjects = []func(k *kafka, theirs, ours facts) error{
	addLevels, addRecords, addRequests, addSettings, addOptions,
}

// intended matches the facts that only one side has on purpose.
var intended = regexp.MustCompile(`^(` + strings.Join([]string{
	// Kafka has not implemented KIP-1262.
	`level \d+ is .*-KIP1262, .*`,
	`record ClusterIdRecord .*`,
	// Only the logs of topics have the markers of transactions.
	`control record type (-1|0|1)`,
	// We add these options before the command, where the help texts do not list them apart.
	`option \w+ --version`,
	`option kfeatures (-c|--config|--config-from-env|--override)`,
}, "|") + `)$`)

// beyond returns the facts that other lacks, except for the intended ones.
func (f facts) beyond(other facts) []string {
	var list []string
	for _, key := range slices.Sorted(maps.Keys(f)) {
		if other[key] == "" && !intended.MatchString(f[key]) {
			list = append(list, f[key])
		}
	}
	return list
}

func differences(k *kafka) (onlyTheirs, onlyOurs []string, err error) {
	theirs, ours := facts{}, facts{}
	for _, add := range subjects {
		if err := add(k, theirs, ours); err != nil {
			return nil, nil, err
		}
	}
	return theirs.beyond(ours), ours.beyond(theirs), nil
}

func printDifferences(k *kafka) error {
	onlyTheirs, onlyOurs, err := differences(k)
	if err != nil {
		return err
	}
	fmt.Printf("Kafka %s has, and our tables lack:%s\n", k.version, indented(onlyTheirs))
	fmt.Printf("Our tables have, and Kafka %s lacks:%s\n", k.version, indented(onlyOurs))
	return nil
}

func indented(list []string) string {
	if len(list) == 0 {
		return " nothing but the intended differences"
	}
	return "\n  " + strings.Join(list, "\n  ")
}
