package format

import (
	"testing"

	"kstorage/features"
)

func TestDynamicOptionsBesideStaticVoters(t *testing.T) {
	static := all(forServer("4.0"), func(o *Options) { o.StaticVoters = true })
	only := all(static, func(o *Options) { o.OnlyStaticVoter = true })
	dynamic := withFeature(features.KRaftVersionName, 1)
	verdicts{
		"the only voter":        {accepted, node{change: all(only, dynamic)}},
		"a later release":       {refused(StaticQuorum), node{change: all(only, forServer("4.1"))}},
		"one of several voters": {refused(StaticQuorum), node{change: static}},
		"a list of voters":      {refused(StaticQuorum), node{change: all(only, withVoters("1@c1:9093:"+idA))}},
		"a formatted node":      {accepted, node{first: all(static, staticVoters), change: static}},
		"a node that joins":     {accepted, node{change: all(static, joining, dynamic)}},
		"only the level":        {isA[*features.KRaftVersionError], node{change: all(static, staticVoters, dynamic)}},
		"another level that is wrong": {isA[*features.UnknownLevelError],
			node{change: all(static, joining, withFeature("group.version", 99))}},
	}.check(t)
	for want, change := range map[int16]func(*Options){0: all(static, joining, dynamic), 1: only} {
		if p := (node{change: change}).mustPlan(t); p.KRaftVersion != want {
			t.Errorf("kraft.version is %d, want %d", p.KRaftVersion, want)
		}
	}
}
