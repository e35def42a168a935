package controller

import (
	"cmp"
	"fmt"
	"slices"

	"kstorage/features"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// ChooseBootstrap returns the records that begin a log (KIP-1170). It takes those of the zero checkpoint if there are
// any, else those of bootstrap.checkpoint. Without both, a node with a cluster id begins with the default
// metadata.version alone. One without was never formatted (KIP-1262), and takes the levels that format would choose.
func ChooseBootstrap(zero, old []record.Record, hasClusterID bool) []record.Record {
	switch {
	case len(zero) > 0:
		return zero
	case len(old) > 0:
		return old
	case hasClusterID:
		return []record.Record{featureLevel(features.MetadataVersionName, int16(features.DefaultVersion(true, false)))}
	}
	defaults, err := features.Resolve(features.Choice{Default: features.DefaultVersion(false, false)})
	if err != nil {
		panic(fmt.Sprintf("controller: the default levels are invalid: %v", err))
	}
	var records []record.Record
	for _, l := range defaults.Records {
		records = append(records, featureLevel(l.Name, l.Level))
	}
	return records
}

// FirstVersion returns the metadata.version of a cluster that begins with the bootstrap records, or 0.
func FirstVersion(bootstrap []record.Record) (level features.MetadataVersion) {
	for _, r := range bootstrap {
		if r, ok := r.(*record.FeatureLevel); ok && r.Name == features.MetadataVersionName {
			level = features.MetadataVersion(r.FeatureLevel)
		}
	}
	return level
}

// Activate returns what a new active controller must append first. Each element is for one Draft. If the last
// leader left a transaction open, it is aborted. If the log has no metadata.version yet, the bootstrap records follow,
// as one transaction if their level supports transactions.
//
// A ClusterIdRecord of the bootstrap is a proposal. If the bootstrap's level supports it, a ClusterIdRecord follows the
// last FeatureLevelRecord. Its id is the node's own, else the proposed one, else a random one. A running node generates
// a cluster id nowhere else.
//
// Activate returns a *features.UnknownLevelError if the bootstrap records have no known metadata.version, but only for
// a new cluster: an existing one may have upgraded since its nodes were formatted. Activate also fails if Config.Random
// does, and during a migration from ZooKeeper.
func (c *Controller) Activate(bootstrap []record.Record) ([][]record.Record, error) {
	if err := c.image.CheckMigration(); err != nil {
		return nil, err
	}
	var appends [][]record.Record
	if c.transactionOpen {
		appends = append(appends, []record.Record{&record.AbortTransaction{Reason: new("Controller failover")}})
	}
	if c.image.MetadataVersion() != 0 {
		return appends, nil
	}
	id := c.cfg.ClusterID
	levels := map[string]int16{}
	records := make([]record.Record, 0, len(bootstrap)+4) // a restored cluster may have very many
	afterLevels := 0
	for _, r := range bootstrap {
		switch r := r.(type) {
		case *record.ClusterID:
			id = cmp.Or(id, r.ClusterID)
			continue
		case *record.FeatureLevel:
			levels[r.Name] = r.FeatureLevel
			afterLevels = len(records) + 1
		}
		records = append(records, r)
	}
	level := FirstVersion(bootstrap)
	if !level.Known() {
		return nil, &features.UnknownLevelError{
			Level: features.Level{Name: features.MetadataVersionName, Level: int16(level)},
		}
	}
	if level.SupportsClusterID() {
		if id == "" {
			random, err := kafkaid.New(c.cfg.Random)
			if err != nil {
				return nil, fmt.Errorf("generate a cluster id: %w", err)
			}
			id = kafkaid.String(random)
		}
		records = slices.Insert(records, afterLevels, clusterID(id))
	}
	if levels[metadata.EligibleReplicasFeature] > 0 {
		records = append(records, c.minInSyncDefault())
	}
	if !level.SupportsMetadataTransactions() {
		return append(appends, records), nil
	}
	records = slices.Insert(records, 0, record.Record(&record.BeginTransaction{Name: new("Bootstrap records")}))
	records = append(records, &record.EndTransaction{})
	return append(appends, records), nil
}
