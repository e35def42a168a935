package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	urfave "github.com/urfave/cli/v2"

	"kstorage/features"
	"kstorage/internal/cli"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/health"
)

// describeOptions are the options of describe.
type describeOptions struct {
	*cli.ClusterOptions
	nodeID cli.Text
}

func (s *session) describeCommand(cluster *cli.ClusterOptions) *urfave.Command {
	o := &describeOptions{ClusterOptions: cluster}
	return &urfave.Command{
		Name:      "describe",
		Usage:     "Show the feature levels of the cluster.",
		UsageText: "kfeatures --bootstrap-server ADDRESSES describe [--node-id ID]",
		Flags: []urfave.Flag{
			s.Text(&o.nodeID, urfave.StringFlag{Name: "node-id",
				Usage: cli.Summary("Ask this node. Default: any node.") +
					"Ask the node with this `ID`. Default: any node."}),
			s.TimeoutFlag(cluster),
		},
		Description: `For each feature, the command prints the lowest and the highest level that one node
supports. It also prints the finalized level, which is the one that the cluster uses.

Example:
  kfeatures --bootstrap-server localhost:9092 describe
  kfeatures describe --config server.properties`,
		Action: func(ctx *urfave.Context) error { return s.describe(ctx.Context, o) },
	}
}

func (s *session) describe(ctx context.Context, o *describeOptions) error {
	id := int32(client.AnyNode)
	if o.nodeID.IsSet() {
		var err error
		id, err = s.NodeID(o.nodeID.Value, o.nodeID.From)
		if err != nil {
			return err
		}
	}
	cluster, err := s.cluster(o.ClusterOptions)
	if err != nil {
		return err
	}
	defer cluster.Close()
	d, err := cluster.Features().Describe(ctx, id)
	if err != nil {
		return s.explain(err)
	}
	err = s.Result(s.descriptionDocument(d), descriptionText(d))
	if len(d.Ranges) == 0 { // Kafka's tool prints nothing too
		s.Hint("The node reports no features. A broker that uses ZooKeeper has none.")
	}
	s.WarnAll(health.NewerWarnings(d.Levels))
	if client.ExcludesKafka(d.Levels) {
		s.Hint(fmt.Sprintf("%v is in effect, and the cluster id is committed. SupportedMaxVersion does not show this "+
			"level. Nodes announce that they support it by listing the feature kstorage.cluster.id, which always stays at 0.",
			health.VersionIn(d.Levels)))
	}
	return err
}

func descriptionText(d client.Description) string {
	epoch := "-"
	if d.Epoch >= 0 {
		epoch = strconv.FormatInt(d.Epoch, 10)
	}
	var b strings.Builder
	for _, f := range d.Ranges {
		fmt.Fprintf(&b, "Feature: %-40s  SupportedMinVersion: %-15s  SupportedMaxVersion: %-15s  "+
			"FinalizedVersionLevel: %-15s  Epoch: %s\n",
			f.Name, levelText(f.Name, f.Min), levelText(f.Name, f.Max), levelText(f.Name, d.Finalized(f.Name).Level), epoch)
	}
	return b.String()
}

// retiredVersions names the levels of metadata.version that Kafka 3.9 still supports, and that 4.0 has removed.
var retiredVersions = map[int16]string{
	1: "3.0-IV1", 2: "3.1-IV0", 3: "3.2-IV0", 4: "3.3-IV0", 5: "3.3-IV1", 6: "3.3-IV2",
}

// levelText is a level as Kafka shows it: metadata.version by name, others by number.
func levelText(feature string, level int16) string {
	if feature != features.MetadataVersionName {
		return strconv.Itoa(int(level))
	}
	if v := features.MetadataVersion(level); v.Known() {
		return v.String()
	}
	if name, isRetired := retiredVersions[level]; isRetired {
		return name
	}
	return fmt.Sprintf("UNKNOWN %d", level)
}

// describeResult is the JSON document of describe.
type describeResult struct {
	cli.Document
	Epoch    *int64         `json:"epoch"`
	Features []featureRange `json:"features"`
}

type featureRange struct {
	Name      string `json:"name"`
	Min       int16  `json:"supportedMinVersion"`
	Max       int16  `json:"supportedMaxVersion"`
	Finalized int16  `json:"finalizedVersionLevel"`
	// The names of the levels, for metadata.version only.
	MinName       string `json:"supportedMinName,omitempty"`
	MaxName       string `json:"supportedMaxName,omitempty"`
	FinalizedName string `json:"finalizedName,omitempty"`
}

func (s *session) descriptionDocument(d client.Description) describeResult {
	rows := []featureRange{}
	for _, f := range d.Ranges {
		r := featureRange{Name: f.Name, Min: f.Min, Max: f.Max, Finalized: d.Finalized(f.Name).Level}
		if f.Name == features.MetadataVersionName {
			r.MinName = levelText(f.Name, f.Min)
			r.MaxName = levelText(f.Name, f.Max)
			r.FinalizedName = levelText(f.Name, r.Finalized)
		}
		rows = append(rows, r)
	}
	var epoch *int64
	if d.Epoch >= 0 {
		epoch = &d.Epoch
	}
	return describeResult{Document: s.Document(), Epoch: epoch, Features: rows}
}
