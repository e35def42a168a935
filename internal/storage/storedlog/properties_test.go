package storedlog

import (
	"regexp"
	"strings"
	"testing"

	"github.com/google/uuid"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/testing/crashdisk"
	"kstorage/metaprops"
)

// The directory ids of the tests. Broker 1 has diskA and diskB, broker 2 has diskC.
var diskA, diskB, diskC, oldDisk = uuid.UUID{0xa}, uuid.UUID{0xb}, uuid.UUID{0xc}, uuid.UUID{0xd}

// twoBrokers returns an image in which broker 1 has t-0 on diskA, t-1 on diskB, t-2 on a disk that it has not reported,
// and t-3 on a disk that has left its registration. Only broker 2 has t-4.
func twoBrokers(t *testing.T) *metadata.Image {
	image := metadata.NewImage()
	topic := uuid.UUID{1}
	must(t,
		image.Replay(&record.RegisterBroker{Version: 3, BrokerID: 1, LogDirs: []uuid.UUID{diskA, diskB}}, 0),
		image.Replay(&record.RegisterBroker{Version: 3, BrokerID: 2, LogDirs: []uuid.UUID{diskC}}, 1),
		image.Replay(&record.Topic{Name: "t", TopicID: topic}, 2))
	for i, dir := range []uuid.UUID{diskA, diskB, uuid.Nil, oldDisk, diskC} {
		replicas := metadata.BrokersOf(1)
		if dir == diskC {
			replicas = metadata.BrokersOf(2)
		}
		must(t, image.SetPartition(topic, metadata.Partition{
			ID: int32(i), Leader: replicas.At(0), Replicas: replicas, ISR: replicas, Directories: metadata.DirectoriesOf(dir),
		}))
	}
	return image
}

func formattedDir(path string, nodeID int32, id uuid.UUID) metaprops.Dir {
	return metaprops.Dir{Path: path, State: metaprops.Formatted, Properties: metaprops.Properties{
		Version: metaprops.V1, ClusterID: "cluster==", NodeID: nodeID, DirectoryID: metaprops.DirectoryID(id),
	}}
}

// printedFile returns the file that a fix prints.
func printedFile(t *testing.T, fix string) metaprops.Properties {
	t.Helper()
	lines := regexp.MustCompile(`(?m)^  .*$`).FindAllString(fix, -1)
	p, err := metaprops.Decode([]byte(strings.Join(lines, "\n")))
	must(t, err)
	return p
}

func TestPrintedDirectoryID(t *testing.T) {
	lost := metaprops.Dir{Path: "/lost", State: metaprops.Empty}
	empty := metaprops.Dir{Path: "/other", State: metaprops.Empty}
	marker := new(formattedDir("/lost", 1, diskB).Properties)
	for _, c := range []struct {
		reason     string
		nodeID     int32
		partitions string
		others     []metaprops.Dir
		voter      uuid.UUID
		marker     *metaprops.Properties
		want       uuid.UUID
	}{
		{reason: "the partitions show the disk", nodeID: 1, partitions: "t-1 t-2 deleted-0 notes", want: diskB},
		{reason: "the partitions are on two disks", nodeID: 1, partitions: "t-0 t-1"},
		{reason: "no partition shows the disk", nodeID: 1, partitions: "t-2"},
		{reason: "the disk has left the registration", nodeID: 1, partitions: "t-3"},
		{reason: "a partition is another broker's", nodeID: 1, partitions: "t-0 t-4"},
		{reason: "another directory has the id", nodeID: 1, partitions: "t-0",
			others: []metaprops.Dir{formattedDir("/other", 1, diskA)}},
		{reason: "the only disk", nodeID: 2, want: diskC},
		{reason: "one of two directories without partitions", nodeID: 2, others: []metaprops.Dir{empty}},
		{reason: "a copy of broker 2 for a new broker", nodeID: 3, partitions: "t-4"},
		{reason: "a copy of broker 1 for broker 2", nodeID: 2, partitions: "t-0"},
		{reason: "a voter", nodeID: 3, voter: oldDisk, want: oldDisk},
		{reason: "a broker has registered a new disk", nodeID: 2, voter: oldDisk, want: diskC},
		{reason: "the marker is of a new disk", nodeID: 1, voter: oldDisk, marker: marker, want: diskB},
	} {
		t.Run(c.reason, func(t *testing.T) {
			d := crashdisk.New()
			for name := range strings.FieldsSeq(c.partitions) {
				must(t, d.MkdirAll("/lost/"+name, 0o755))
			}
			found := readTraces(d, metaprops.Ensemble{Dirs: append(c.others, lost)}, lost.Path, c.nodeID)
			found.image = twoBrokers(t)
			found.voter = c.voter
			found.marker = c.marker
			got := printedFile(t, found.fix())
			if uuid.UUID(got.DirectoryID) != c.want || got.NodeID != c.nodeID {
				t.Errorf("got %+v, want the directory id %v", got, metaprops.DirectoryID(c.want))
			}
		})
	}
}

func TestPrintedClusterID(t *testing.T) {
	const incomplete = "cluster.id=\ncomplete the last line"
	d := crashdisk.New()
	if fix := FixLostProperties(d, metaprops.Ensemble{}, "/lost", 1); !strings.Contains(fix, incomplete) {
		t.Errorf("no file has the id:\n%s", fix)
	}
	e := metaprops.Ensemble{Dirs: []metaprops.Dir{formattedDir("/other", 1, diskA)}}
	fix := FixLostProperties(d, e, "/lost", 1)
	if printedFile(t, fix).ClusterID != "cluster==" || strings.Contains(fix, "complete") {
		t.Errorf("another directory has the id:\n%s", fix)
	}
}

func TestNewClusterIDOnlyForALoneNode(t *testing.T) {
	// A script with --auto accepts a new id, so the advice must not speak of every script.
	const ofScript = "with a fixed id at each start, take the id from --cluster-id or CLUSTER_ID"
	self := []raft.NodeID{1}
	for name, c := range map[string]struct {
		brokers, controllers []int32
		voters               []raft.NodeID
		marker               *metaprops.Properties
		offered              bool
	}{
		"a lone combined node":       {brokers: []int32{1}, controllers: []int32{1}, voters: self, offered: true},
		"the same below 3.7-IV0":     {brokers: []int32{1}, voters: self, offered: true},
		"a lone controller":          {controllers: []int32{1}, voters: self},
		"only another broker":        {brokers: []int32{2}, voters: self},
		"a second broker":            {brokers: []int32{1, 2}, voters: self},
		"a controller that observes": {brokers: []int32{1}, controllers: []int32{1, 2}, voters: self},
		"an unregistered voter":      {brokers: []int32{1}, voters: []raft.NodeID{1, 2}},
		"a broker below 3.7-IV0":     {brokers: []int32{1}, voters: []raft.NodeID{2}},
		"the voters are unknown":     {brokers: []int32{1}},
		"the marker has the id": {brokers: []int32{1}, voters: self,
			marker: new(formattedDir("/lost", 1, diskA).Properties)},
	} {
		image := metadata.NewImage()
		for _, id := range c.brokers {
			must(t, image.Replay(&record.RegisterBroker{Version: 3, BrokerID: id}, 0))
		}
		for _, id := range c.controllers {
			must(t, image.Replay(&record.RegisterController{ControllerID: id}, 0))
		}
		fix := traces{nodeID: 1, image: image, voters: c.voters, marker: c.marker}.fix()
		if strings.Contains(fix, "random-uuid") != c.offered {
			t.Errorf("%s: want the offer of a new id: %t, got:\n%s", name, c.offered, fix)
		}
		beforeNewID, _, _ := strings.Cut(fix, "a new id")
		if strings.Contains(beforeNewID, ofScript) != c.offered {
			t.Errorf("%s: want the id of a script first: %t, got:\n%s", name, c.offered, fix)
		}
	}
}

func TestNoFileForTheDirectoryOfAnotherNode(t *testing.T) {
	fix := traces{nodeID: 2, marker: new(formattedDir("/lost", 1, diskA).Properties), voter: diskC}.fix()
	if strings.Contains(fix, "directory.id") || !strings.Contains(fix, "is node 1's") {
		t.Error(fix)
	}
}

func TestChangedNodeIDComesBeforeTheFile(t *testing.T) {
	const (
		changeBack = "the metadata log has no broker 3: if you have changed node.id, change it back"
		restore    = "if this node has run on this directory"
	)
	e := metaprops.Ensemble{Dirs: []metaprops.Dir{{Path: "/lost"}, {Path: "/other"}}}
	for name, c := range map[string]struct {
		nodeID int32
		entry  string
		image  *metadata.Image
		first  string
	}{
		"a new id":                   {3, "/lost/t-0", twoBrokers(t), changeBack},
		"partitions on another disk": {3, "/other/t-0", twoBrokers(t), changeBack},
		"the old id":                 {1, "/lost/t-0", twoBrokers(t), restore},
		"no partitions":              {3, "/lost/notes", twoBrokers(t), restore},
		"no readable log":            {3, "/lost/t-0", nil, restore},
	} {
		d := crashdisk.New()
		must(t, d.MkdirAll(c.entry, 0o755))
		found := readTraces(d, e, "/lost", c.nodeID)
		found.image = c.image
		// The file is always offered, because the log of an unchanged node may end before its registration.
		if fix := found.fix(); !strings.HasPrefix(fix, c.first) || printedFile(t, fix).NodeID != c.nodeID {
			t.Errorf("%s: want %q first, and then the file, got:\n%s", name, c.first, fix)
		}
	}
}

func TestChangedNodeIDComesBeforeTheMarker(t *testing.T) {
	marker := new(formattedDir("/lost", 1, diskA).Properties)
	fix := traces{nodeID: 3, image: twoBrokers(t), hasTopics: true, marker: marker}.fix()
	if !regexp.MustCompile(`^.* change it back .*\n.* is node 1's$`).MatchString(fix) {
		t.Error(fix)
	}
}

func TestLostVote(t *testing.T) {
	voters := []raft.Voter{
		{Key: raft.ReplicaKey{NodeID: 1, DirectoryID: diskA}},
		{Key: raft.ReplicaKey{NodeID: 2}},
	}
	for _, c := range []struct {
		reason string
		nodeID int32
		id     uuid.UUID
		lost   bool
	}{
		{"the voter", 1, diskA, false},
		{"no id", 1, uuid.Nil, true},
		{"another id", 1, diskB, true},
		{"a static voter", 2, diskB, false},
		{"an observer without an id", 3, uuid.Nil, false},
		{"an observer with the id of a voter", 3, diskA, false},
	} {
		if p := LostVote(formattedDir("/d", c.nodeID, c.id), nil, voters); (p != nil) != c.lost {
			t.Errorf("%s: got %v", c.reason, p)
		}
	}
}

func TestLostVoteAdvisesNoIDOfAnotherDirectory(t *testing.T) {
	voters := []raft.Voter{{Key: raft.ReplicaKey{NodeID: 1, DirectoryID: diskA}}, {Key: raft.ReplicaKey{NodeID: 2}}}
	dirs := []metaprops.Dir{formattedDir("/new disk", 1, diskB), formattedDir("-old", 1, diskA)}
	for count, want := range map[int]string{
		1: `:\nmv -n '/new disk/__cluster_metadata-0' \./-old/$`,
		2: `\nif the node has fetched this log anew, replace the voter.*$`,
	} {
		fix := LostVote(dirs[0], dirs, voters[:count]).Fix
		if !regexp.MustCompile(`^if the log was moved from -old.* move the log back` + want).MatchString(fix) {
			t.Error(fix)
		}
	}
}

func TestCopiedDisk(t *testing.T) {
	for _, c := range []struct {
		reason string
		nodeID int32
		id     uuid.UUID
		copied bool
	}{
		{"its own disk", 1, diskB, false},
		{"a new disk", 1, oldDisk, false},
		{"no id", 1, uuid.Nil, false},
		{"the disk of another broker", 1, diskC, true},
		{"a new broker with the disk of another", 3, diskB, true},
	} {
		if p := CopiedDisk(formattedDir("/d", c.nodeID, c.id), twoBrokers(t).Brokers()); (p != nil) != c.copied {
			t.Errorf("%s: got %v", c.reason, p)
		}
	}
}

func TestPartitionOfTopicWithDashes(t *testing.T) {
	image := twoBrokers(t)
	topic := uuid.UUID{2}
	replicas := metadata.BrokersOf(1)
	must(t,
		image.Replay(&record.Topic{Name: "t-1", TopicID: topic}, 3),
		image.SetPartition(topic, metadata.Partition{
			Leader: 1, Replicas: replicas, ISR: replicas, Directories: metadata.DirectoriesOf(diskA),
		}))
	for name, want := range map[string]uuid.UUID{"t-1-0": diskA, "t-1": diskB} {
		if p, known := partitionNamed(image, name); !known || p.Directory(1) != want {
			t.Errorf("%s: %+v, %t", name, p, known)
		}
	}
}
