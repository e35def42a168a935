package format

import "kstorage/internal/storage/storedlog"

// warnOfZooKeeper warns a broker whose topics may still be in ZooKeeper. Unlike Kafka, whose tool says nothing.
func (p *planner) warnOfZooKeeper() {
	if text := storedlog.ReadMigration(p.disk, p.ensemble).Warning(); text != "" {
		p.warning("%s", text)
	}
}
