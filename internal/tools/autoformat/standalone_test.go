package autoformat

import "testing"

func TestStandaloneFormatsOnlyANewLoneController(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*machine)
		want   string
	}{
		{"empty", func(*machine) {}, "bootstrapped"},
		{"formatted", (*machine).format, "nothing"},
		{"a lost metadata directory", func(m *machine) {
			m.format()
			m.remove("d1")
		}, "error.*only some of the log directories are empty"},
		{"other controllers", func(m *machine) { m.set(onlyItself + ",n2:9093") }, "error.*names other controllers"},
		{"a lost address", func(m *machine) { m.set("controller.quorum.voters=1@n2:9093,1@n1:9093") },
			"error.*does not count"},
		{"a migration", func(m *machine) { m.set(migrating) }, "error.*configured for a migration"},
		{"a broker of ZooKeeper", func(m *machine) { m.runUnderZooKeeper("") }, "error.*never migrated"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMachine(t, "controller", onlyItself, "log.dirs=$/d1,$/d2")
			c.change(m)
			o := m.options()
			plan, err := PlanStandalone(o)
			r := Result{Outcome: Nothing}
			if plan != nil {
				r.Outcome = Bootstrapped
			}
			matches(t, textOf(r, err), c.want)
		})
	}
}
