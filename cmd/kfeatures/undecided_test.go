package main

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"kstorage/internal/kraft/wire"
)

// Below 3.7, a preview cannot know whether this client will see the addresses of the voters.
func TestPreviewBelowRegistrationPromisesNoStep(t *testing.T) {
	for secured, result := range map[bool]string{true: stepIsLeftOut, false: "kraft.version was upgraded to 1"} {
		c := healthyCluster{voters: 1, release: "3.6", secured: secured}
		withShippedVoters(t, threeMachines[:1], threeMachines, func(t *testing.T, q *realQuorum) {
			c.start(t, q)
			for command, want := range map[string]string{
				"plan":                     `\nkraft.version +0 +undecided +yes\n`,
				"upgrade --dry-run":        `\nkraft.version is undecided\.\n`,
				"plan --json":              `"name": "kraft.version",[^}]*"undecided": true`,
				"upgrade --dry-run --json": `"name": "kraft.version",[^}]*"undecided": true`,
			} {
				got := c.run(q, throughFirstBroker, command+" --release-version 4.4")
				got.require(t, 0, "kraft.version=1 is undecided")
				if !regexp.MustCompile(want).MatchString(got.stdout) || strings.Contains(got.stderr, stepWarning) {
					t.Errorf("%s: %+v", command, got)
				}
			}
			got := c.run(q, throughFirstBroker, guideLine)
			got.require(t, 0, result)
			if strings.Contains(got.stdout+got.stderr, "undecided") {
				t.Errorf("%+v", got)
			}
		})
	}
}

// With a slow link to the voter, each timeout ends another part of the checks.
func TestReleaseWarnsOnlyOfAStepThatItTakes(t *testing.T) {
	c := healthyCluster{voters: 1, release: "4.3"}
	withShippedVoters(t, threeMachines[:1], threeMachines, func(t *testing.T, q *realQuorum) {
		c.start(t, q)
		slowDial := func(ctx context.Context, address string) (net.Conn, error) {
			if address == threeMachines[0] && !wire.Sleep(ctx, 200*time.Millisecond) {
				return nil, ctx.Err()
			}
			return q.voters[0].dial(ctx, address)
		}
		seen := map[bool]bool{}
		for timeout := 200 * time.Millisecond; timeout < 8*time.Second; timeout += timeout / 8 {
			command := fmt.Sprintf("%s %s --dry-run --timeout %v", throughFirstBroker, guideLine, timeout)
			got := callThrough(t, slowDial, program, "", command)
			isTaken := strings.Contains(got.stdout, "kraft.version can be upgraded")
			seen[isTaken] = true
			if warnings := strings.Count(got.stderr, "kraft.version=1 cannot be undone"); (warnings == 1) != isTaken {
				t.Errorf("%v: %+v", timeout, got)
			}
		}
		if len(seen) != 2 {
			t.Errorf("all timeouts have the same result: %v", seen)
		}
	})
}
