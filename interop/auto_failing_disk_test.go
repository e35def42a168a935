//go:build interop

package interop

import (
	"path/filepath"
	"strings"
	"testing"

	"kstorage/interop/sweep"
)

// TestMoveFromFailingDisk moves the last replica in sync to a new disk, with one wrong byte in an old segment. It
// follows "Move a partition by hand" and "Undo a cut" in docs/replace-a-disk.md. The sweep restores the original in
// place of the saved replica.
func TestMoveFromFailingDisk(t *testing.T) {
	t.Parallel()
	for _, r := range testedReleases(t) {
		t.Run(r.version+"/saved replica", func(t *testing.T) {
			p := moveAndCut(t, r)
			p.undoCut(filepath.Join(p.second.dir(), "saved"))
			p.requireRecords("orders", 0, 30)
			p.first.fill("orders", 30, 40)
			p.requireRecords("orders", 0, 40)
		})
		t.Run(r.version+"/original", func(t *testing.T) {
			sweep.Only(t)
			p := moveAndCut(t, r)
			p.undoCut(filepath.Join(p.first.dir(), "original"))
			p.waitInSync()
			for _, n := range p.both() {
				n.requireStored("orders", 0, 30)
			}
		})
	}
}

// moveAndCut leaves both replicas with 5 of 30 records, and each broker with the copy that the warning asks for.
func moveAndCut(t *testing.T, r *release) brokerPair {
	p := startBrokerPair(t, r)
	n := p.first
	p.create("orders", 30)
	p.second.stop()
	n.stop()
	segment := filepath.Join(n.dirs[0], "orders-0", "00000000000000000000.log")
	writeFile(t, segment, strings.Replace(readFile(t, segment), "record 5.", "record X.", 1))

	n.shell("mkdir d2 && cp -a d1/orders-0 d2 && diff -r d1/orders-0 d2/orders-0 && mv d1/orders-0 original")
	n.set("log.dirs", "d2")
	n.auto(0, `new directory id: orders-0\..* keep the originals, and save the other replicas before the start`)
	p.second.shell("cp -a d1/orders-0 saved")
	n.start()
	n.restartForLeaders()
	p.second.start()
	p.requireRecords("orders", 0, 5)
	return p
}

func (p brokerPair) undoCut(source string) {
	for _, n := range p.both() {
		n.stop()
	}
	for _, n := range p.both() {
		n.shell("p=$(ls -d d?/orders-0) && mv $p cut && cp -a '" + source + "' $p && diff -r '" + source + "' $p")
		n.auto(0, noMessage)
	}
	p.start()
}
