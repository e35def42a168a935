package format

import (
	"errors"
	"slices"

	"kstorage/internal/storage/logdir"
	"kstorage/metaprops"
)

// propertiesVersion chooses the version of a new meta.properties. Version 1 requires a cluster id, and is the newest
// that Kafka reads. Only a node without an id gets version 2, in which the id is optional (KIP-1262).
func (p *Plan) propertiesVersion() metaprops.Version {
	if p.ClusterID == "" {
		return metaprops.V2
	}
	return metaprops.V1
}

// propertiesOf returns the meta.properties of a new directory.
func (p *Plan) propertiesOf(d Directory) metaprops.Properties {
	return metaprops.Properties{
		Version:     p.propertiesVersion(),
		NodeID:      p.NodeID,
		ClusterID:   p.ClusterID,
		DirectoryID: d.DirectoryID,
	}
}

// withClusterID returns the meta.properties of a directory in p.Identified. A controller keeps version 2, because Kafka
// cannot read its zero checkpoint either. Its server changes both if the cluster has a metadata.version of Kafka's.
func (p *Plan) withClusterID(stored metaprops.Properties) metaprops.Properties {
	stored.ClusterID = p.ClusterID
	if !p.options.Controller {
		stored.Version = metaprops.V1
	}
	return stored
}

// writeProperties writes each meta.properties, also those that only get the cluster id.
func (p *Plan) writeProperties(now metaprops.Ensemble, records [][]byte) (err error) {
	defer func() {
		if err != nil {
			p.removeBootstrapTemps()
		}
	}()
	var files []logdir.File
	for _, d := range now.Dirs {
		if slices.Contains(p.Identified, d.Path) {
			files = append(files, logdir.File{Dir: d.Path, Properties: p.withClusterID(d.Properties)})
		}
	}
	for _, d := range p.Format {
		if err := p.writeBootstrapTemp(d, records); err != nil {
			return err
		}
		swap := func() *metaprops.DirError { return p.swapBootstrap(d) }
		files = append(files, logdir.File{Dir: d.Path, Properties: p.propertiesOf(d), Before: swap})
	}
	fail := func(dir string, err *metaprops.DirError) error { return &DirError{DirError: err, Dir: dir} }
	done, err := logdir.Write(p.disk, p.options.MetadataLogDir, files, p.options.Now(), fail)
	if failed, ok := errors.AsType[*DirError](err); ok {
		failed.Done = done
	}
	return err
}
