package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/disk"
	"kstorage/internal/errorcode"
	"kstorage/internal/problem"
	"kstorage/internal/raftlog"
	"kstorage/metaprops"
)

// oldBootstrap is a bootstrap.checkpoint in a JSON document.
type oldBootstrap struct {
	Path     string           `json:"path"`
	Features []features.Level `json:"features"`
	Records  int              `json:"records"`
}

// zeroCheckpoint is a zero checkpoint in a JSON document.
type zeroCheckpoint struct {
	Path              string           `json:"path"`
	KRaftVersion      int16            `json:"kraftVersion"`
	Voters            []voter          `json:"voters"`
	Features          []features.Level `json:"features"`
	ClusterIDProposal *string          `json:"clusterIdProposal"`
	Records           int              `json:"records"`

	logBegun bool // the log has records, so the proposal no longer counts
}

type voter struct {
	NodeID      int32      `json:"nodeId"`
	DirectoryID string     `json:"directoryId"`
	Endpoints   []endpoint `json:"endpoints"`
}

type endpoint struct {
	Name string `json:"name"`
	Host string `json:"host"`
	Port uint16 `json:"port"`
}

func voters(from []checkpoint.Voter) []voter {
	out := []voter{}
	for _, v := range from {
		endpoints := []endpoint{}
		for _, e := range v.Endpoints {
			endpoints = append(endpoints, endpoint(e))
		}
		out = append(out, voter{v.NodeID, v.DirectoryID.String(), endpoints})
	}
	return out
}

// readZeroCheckpoint reads the whole zero checkpoint of a formatted metadata directory. Both results are nil if there
// is none, as on brokers. Errors: *checkpoint.CorruptError, *problem.Problem.
func readZeroCheckpoint(e metaprops.Ensemble) (*zeroCheckpoint, error) {
	dir := disk.Join(e.MetadataDir, checkpoint.MetadataDir)
	path := disk.Join(dir, checkpoint.ZeroName)
	b, err := readBootstrap(e, path)
	if b == nil {
		return nil, err
	}
	begun, err := raftlog.HasRecords(disk.OS, dir)
	if err != nil {
		return nil, &problem.Problem{What: fmt.Sprintf("cannot read %s: %s", dir, disk.Reason(err))}
	}
	return &zeroCheckpoint{
		Path: path, KRaftVersion: b.KRaftVersion, Voters: voters(b.Voters),
		Features:          append([]features.Level{}, b.Features...),
		ClusterIDProposal: errorcode.NullIfEmpty(b.ClusterID), Records: b.Records, logBegun: begun,
	}, nil
}

// readOldBootstrap is readZeroCheckpoint for the bootstrap.checkpoint, which servers before 4.4 read.
func readOldBootstrap(e metaprops.Ensemble) (*oldBootstrap, error) {
	path := disk.Join(e.MetadataDir, checkpoint.BootstrapName)
	b, err := readBootstrap(e, path)
	if b == nil {
		return nil, err
	}
	return &oldBootstrap{path, append([]features.Level{}, b.Features...), b.Records}, nil
}

func readBootstrap(e metaprops.Ensemble, path string) (*checkpoint.Bootstrap, error) {
	formatted := func(d metaprops.Dir) bool { return d.Path == e.MetadataDir && d.State == metaprops.Formatted }
	if !slices.ContainsFunc(e.Dirs, formatted) {
		return nil, nil
	}
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, &problem.Problem{What: fmt.Sprintf("cannot read %s: %s", path, disk.Reason(err))}
	}
	defer f.Close()
	b, err := checkpoint.Read(f, path)
	if err != nil {
		return nil, err
	}
	return &b, nil
}
