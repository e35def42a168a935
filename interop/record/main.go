//go:build interop

// Record records again what testdata knows of a release of Apache Kafka. It ends with a list of what that release has
// and our tables lack, and the reverse. Run it at the root of the repository:
//
//	make record KAFKA=4.4.0
//	make record KAFKA=4.4.0 ONLY='storage settings'
//
// A recording keeps its inputs, and gets the outputs of the release. Most recordings are of the newest release only.
// An older release has a directory of its own in testdata/golden, and replaces only the files that are named after it.
package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"kstorage/internal/testing/nodetest"
)

// part is a group of recordings.
type part struct {
	name        string
	record      func(*kafka) error
	eachRelease bool // older releases have these recordings too
}

var parts = []part{
	{"levels", recordLevels, false},
	{"schemas", recordSchemas, false},
	{"settings", recordSettings, false},
	{"accepted", recordAcceptedSettings, true},
	{"types", recordWrongTypes, true},
	{"lists", recordLists, true},
	{"storage", recordStorageTool, true},
	{"features", recordFeatureTool, false},
	{"controller", recordController, false},
	{"list", printDifferences, true},
}

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: make record KAFKA=VERSION [ONLY=PARTS]")
		os.Exit(1)
	}
	// The recordings include file modes, and what Kafka does with unreadable files.
	nodetest.DropPowerOverFiles()
	syscall.Umask(0o022)
	if err := run(os.Args[1], os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, "record:", err)
		os.Exit(1)
	}
}

// run goes on after a part has failed, because the list often shows why a new release breaks a recorder.
func run(version string, only []string) error {
	if err := checkParts(only); err != nil {
		return err
	}
	k, err := openKafka(version)
	if err != nil {
		return err
	}
	defer k.close()
	chosen, err := k.chooseParts(only)
	if err != nil {
		return err
	}
	var errs []error
	for _, p := range chosen {
		fmt.Fprintln(os.Stderr, time.Now().Format(time.TimeOnly), p.name)
		if err := p.record(k); err != nil {
			fmt.Fprintln(os.Stderr, err)
			errs = append(errs, fmt.Errorf("%s has failed; to repeat it: make record KAFKA=%s ONLY=%[1]s", p.name, version))
		}
	}
	return errors.Join(errs...)
}

// chooseParts returns the named parts, or without names all that the release has.
func (k *kafka) chooseParts(only []string) (chosen []part, err error) {
	for _, p := range parts {
		isNamed := slices.Contains(only, p.name)
		applies := p.eachRelease || !k.older
		if isNamed && !applies {
			return nil, fmt.Errorf("the part %s is recorded only for the newest release, not for Kafka %s", p.name, k.version)
		}
		if applies && (isNamed || len(only) == 0) {
			chosen = append(chosen, p)
		}
	}
	return chosen, nil
}

func checkParts(chosen []string) error {
	var names []string
	for _, p := range parts {
		names = append(names, p.name)
	}
	for _, name := range chosen {
		if !slices.Contains(names, name) {
			return fmt.Errorf("%q is none of the parts %v", name, names)
		}
	}
	return nil
}
