package node

import (
	"kstorage/internal/config"
	"kstorage/internal/storage/logdir"
	"kstorage/metaprops"
)

// CheckFirstStart has the guards of a start that would format a directory. It refuses a name with a reference that was
// not replaced, and an unformatted node whose list of controllers has lost an address.
func CheckFirstStart(c *config.Config) error {
	if err := logdir.RefuseUnreplaced(c); err != nil {
		return err
	}
	if metaprops.Load(nil, c.MetadataLogDir, nil).Dirs[0].State != metaprops.Empty {
		return nil
	}
	return c.CheckControllerLists()
}
