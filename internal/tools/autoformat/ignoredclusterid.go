package autoformat

import (
	"fmt"

	"kstorage/internal/base/disk"
	"kstorage/internal/config"
	"kstorage/internal/storage/logdir"
	"kstorage/metaprops"
)

// IgnoredClusterID returns a warning if one of the variables has a cluster id that the node does not have. It returns
// at most one.
//
// Kafka's image formats with its variable at each start. After a lost disk, that would give the old cluster id an empty
// log. So the node ignores such variables, and the operator must learn that.
func IgnoredClusterID(conf *config.Config, env func(string) (string, bool), variables ...string) (warnings []string) {
	for _, name := range variables {
		id, _ := env(name)
		if id == "" {
			continue
		}
		stored, _ := logdir.Load(conf.LogDirs, conf.MetadataLogDir, disk.OS).ClusterID()
		if stored == metaprops.AsKafkaReads(id) {
			continue
		}
		return []string{fmt.Sprintf("%s=%s is ignored: a new cluster gets another id, and brokers that are formatted with "+
			"this one can never join it. To use the id, run format --cluster-id once on the empty directories of "+
			"each controller. Otherwise remove the variable, and use --auto on all nodes", name, id)}
	}
	return nil
}
