package guards

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing/fstest"
	"time"

	"github.com/google/uuid"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/config"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/storage/storedlog"
	"kstorage/metaprops"
)

const cleanShutdownName = ".kafka_cleanshutdown"

func (w *world) path(n *node, dir string) string { return filepath.Join(w.root, n.host, dir) }

func (n *node) roles() string {
	switch {
	case !n.broker:
		return "controller"
	case !n.controller:
		return "broker"
	}
	return "broker,controller"
}

// properties returns the server.properties of a node.
func (w *world) properties(n *node) config.Input {
	var listeners, controllers, dirs []string
	if n.broker {
		listeners = append(listeners, "PLAINTEXT://"+n.address(brokerPort))
	}
	if n.controller {
		listeners = append(listeners, "CONTROLLER://"+n.address(controllerPort))
	}
	listKey := "controller.quorum.bootstrap.servers"
	for _, id := range n.list {
		entry := fmt.Sprintf("%s:%d", hostOf(id), controllerPort)
		if w.static {
			listKey = "controller.quorum.voters"
			entry = fmt.Sprintf("%d@%s", id, entry)
		}
		controllers = append(controllers, entry)
	}
	for _, dir := range n.logDirs {
		dirs = append(dirs, w.path(n, dir))
	}
	lines := []string{
		"process.roles=" + n.roles(),
		fmt.Sprint("node.id=", n.id),
		"listeners=" + strings.Join(listeners, ","),
		"controller.listener.names=CONTROLLER",
		listKey + "=" + strings.Join(controllers, ","),
		"log.dirs=" + strings.Join(dirs, ","),
		fmt.Sprint(minISRKey, "=", w.minISRInFile(n.id)),
	}
	if n.metadataDir != "" {
		lines = append(lines, "metadata.log.dir="+w.path(n, n.metadataDir))
	}
	return config.Input{File: "server.properties", Content: []byte(strings.Join(lines, "\n"))}
}

// parsedFile spares a node the parser, as long as its server.properties stays the same.
type parsedFile struct {
	content []byte
	config  *config.Config
}

func (w *world) config(n *node) *config.Config {
	if in := w.properties(n); !bytes.Equal(in.Content, n.parsed.content) {
		conf, err := config.Parse(in, func(string) (string, bool) { return "", false })
		must(err)
		n.parsed = parsedFile{in.Content, conf}
	}
	return n.parsed.config
}

// systemFiles returns what a node's machine says about its mounts.
func (w *world) systemFiles(n *node) fstest.MapFS {
	fstab := "/dev/vda1 / ext4 defaults 0 1\n"
	mounts := "20 1 254:1 / / rw,relatime - ext4 /dev/vda1 rw\n"
	for i, dir := range n.directories() {
		if slices.Contains(n.fstab, dir) {
			fstab += fmt.Sprintf("/dev/vdb%d %s xfs defaults,nofail 0 2\n", i, w.path(n, dir))
		}
		if n.unmounted[dir] == nil {
			mounts += fmt.Sprintf("%d 20 254:%d / %s rw,relatime - xfs /dev/vdb%[2]d rw\n", 30+i, 16+i, w.path(n, dir))
		}
	}
	return fstest.MapFS{"etc/fstab": {Data: []byte(fstab)}, "proc/self/mountinfo": {Data: []byte(mounts)}}
}

// writeFiles brings the real directories of a node up to the model.
func (w *world) writeFiles(n *node) {
	for _, dir := range n.directories() {
		if v := n.volumes[dir]; !v.written {
			w.writeVolume(n, v, w.path(n, dir))
			v.written = n.power != running
		}
	}
}

// writeVolume writes the files that Kafka leaves in a log directory.
func (w *world) writeVolume(n *node, v *volume, path string) {
	must(os.RemoveAll(path))
	must(os.MkdirAll(path, 0o755))
	if v.clusterID != "" {
		writeFile(path, metaprops.FileName, fmt.Appendf(nil, "version=1\nnode.id=%d\ncluster.id=%s\ndirectory.id=%s\n",
			n.id, v.clusterID, kafkaid.String(v.directoryID)))
		formatted := time.Unix(1, 0) // before the lock file, which the same tick of a coarse clock would not show
		must(os.Chtimes(filepath.Join(path, metaprops.FileName), formatted, formatted))
		if w.kafka39 {
			writeFile(path, checkpoint.BootstrapName, w.zeroCheckpoint(nil))
		}
	}
	if v.locked {
		writeFile(path, logdir.LockFile, nil)
	}
	if v.cleanEpoch != noBrokerEpoch {
		writeFile(path, cleanShutdownName, fmt.Appendf(nil, `{"version":0,"brokerEpoch":%d}`, v.cleanEpoch))
	}
	for _, name := range v.deleted {
		must(os.Mkdir(filepath.Join(path, name), 0o755))
	}
	for name, r := range v.replicas {
		r.writeFiles(filepath.Join(path, name))
	}
	for _, name := range v.emptied {
		must(os.MkdirAll(filepath.Join(path, name), 0o755)) // the operator may have copied a replica there
		leftFromRetention := segmentName(0) + ".deleted"
		writeFile(filepath.Join(path, name), leftFromRetention, []byte("records"))
	}
	if v.hasRun && !v.cleared && n.broker && v != n.volumes[n.metadataDir] {
		v.highWatermarks.write(path, "replication-offset-checkpoint")
		v.recoveryPoints.write(path, "recovery-point-offset-checkpoint")
	}
	if v.log != nil {
		w.writeLog(n, v, filepath.Join(path, checkpoint.MetadataDir))
	}
}

func writeFile(dir, name string, data []byte) {
	must(os.WriteFile(filepath.Join(dir, name), data, 0o644))
}

func (w *world) writeLog(n *node, v *volume, path string) {
	must(os.Mkdir(path, 0o755))
	start := v.log.start
	name := snapshotName(&start)
	if start.end > 0 {
		writeFile(path, name, start.bytes)
	} else if n.controller && (!w.kafka39 || start.voters != nil) {
		writeFile(path, name, w.zeroCheckpoint(start.voters))
	}
	segment := v.log.bytesFrom(0)
	if v.corrupt && v.fault == noFault && len(v.log.batches) > 1 {
		// In the first half, so that it cannot pass for a torn tail.
		segment[v.log.corruptByte()] ^= 0xff
	}
	writeFile(path, segmentName(start.end), segment)
	v.writeFault(path)
	state := raft.NoQuorumState()
	state.Epoch = v.epoch
	state.Version = 1
	if w.static {
		state.Version = 0
		for _, id := range w.fullList() {
			state.Voters = append(state.Voters, raft.NodeID(id))
		}
	}
	writeFile(path, "quorum-state", raftlog.AppendQuorumState(nil, state))
}

func segmentName(base raft.Offset) string { return fmt.Sprintf("%020d.log", base) }

// corruptByte returns the position of the last byte of an early batch.
func (l *metadataLog) corruptByte() int {
	return len(l.upTo(l.batches[len(l.batches)/4].end).bytesFrom(0)) - 1
}

func (w *world) zeroCheckpoint(voters []raft.Voter) []byte {
	header := snapshot.Header{Voters: voters}
	if voters != nil {
		header.KRaftVersion = 1
	}
	var file bytes.Buffer
	must(snapshot.Write(&file, header, func(out *snapshot.Writer) error {
		return out.Append(snapshot.Encode(w.bootstrapRecords()[0]))
	}))
	return file.Bytes()
}

// readFormatted adds to the model what a command has changed, and returns the directories that it has formatted.
func (w *world) readFormatted(n *node) (formatted []string) {
	for _, dir := range n.directories() {
		v := n.volumes[dir]
		path := w.path(n, dir)
		if _, err := os.Stat(filepath.Join(path, cleanShutdownName)); err != nil {
			v.cleanEpoch = noBrokerEpoch
		}
		if v.clusterID != "" {
			continue
		}
		found := metaprops.Load([]string{path}, path, nil).Dirs[0]
		if found.State != metaprops.Formatted {
			continue
		}
		formatted = append(formatted, dir)
		v.clusterID = found.Properties.ClusterID
		v.directoryID = uuid.UUID(found.Properties.DirectoryID)
		if v != n.metadata() || v.log != nil {
			continue
		}
		if stored, err := storedlog.Read(disk.OS, path); err == nil {
			_, voters := stored.Recovered.Quorum()
			v.log = emptyLog(voters)
		}
	}
	return formatted
}
