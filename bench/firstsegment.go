//go:build bench && linux

package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"

	"kstorage/checkpoint"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// firstSegment is the log of a cluster that has just been bootstrapped.
type firstSegment struct {
	end     int64 // its end offset
	size    int64 // length of its batches in bytes; the file may be larger
	epoch   int32
	levels  map[string]int16 // of all features
	records [][]byte         // as in a snapshot
}

func readFirstSegment(dir string) (firstSegment, error) {
	s := firstSegment{levels: map[string]int16{}}
	f, err := os.Open(filepath.Join(dir, segmentName))
	if err != nil {
		return s, err
	}
	defer f.Close()
	in := record.NewBatchReader(f)
	for {
		b, err := in.Next()
		if err == io.EOF {
			s.size = in.Position()
			return s, nil
		}
		if err != nil {
			return s, err
		}
		if err := s.add(b); err != nil {
			return s, err
		}
	}
}

func (s *firstSegment) add(b *record.Batch) error {
	s.end = b.LastOffset() + 1
	s.epoch = b.LeaderEpoch
	if b.Control {
		return nil
	}
	for e, err := range b.Entries() {
		if err != nil {
			return err
		}
		r, err := record.Decode(e.Value)
		if err != nil {
			return err
		}
		if r, ok := r.(*record.FeatureLevel); ok {
			s.levels[r.Name] = r.FeatureLevel
		}
		switch r.(type) {
		case *record.FeatureLevel, *record.RegisterController, *record.Config:
			s.records = append(s.records, bytes.Clone(e.Value))
		}
	}
	return nil
}

// readZeroHeader returns the header of the zero checkpoint, which has the voters.
func readZeroHeader(dir string) (snapshot.Header, error) {
	f, err := os.Open(filepath.Join(dir, checkpoint.ZeroName))
	if err != nil {
		return snapshot.Header{}, err
	}
	defer f.Close()
	in, err := snapshot.NewReader(f, f.Name())
	if err != nil {
		return snapshot.Header{}, err
	}
	return in.Header, nil
}
