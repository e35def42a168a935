package node

import (
	"kstorage/internal/config"
	"kstorage/internal/storage/logdir"
	"kstorage/metaprops"
)

// CheckUnformattedDirs has the guards of a start that would format a directory, which may also be a new directory of
// a formatted node. It refuses a directory whose name has a reference that was not replaced. If the metadata directory
// is unformatted, it also refuses a list of controllers that has lost an address.
func CheckUnformattedDirs(c *config.Config) error {
	if err := logdir.RefuseUnreplaced(c); err != nil {
		return err
	}
	if metaprops.Load(nil, c.MetadataLogDir, nil).Dirs[0].State != metaprops.Empty {
		return nil
	}
	return c.CheckControllerLists()
}
