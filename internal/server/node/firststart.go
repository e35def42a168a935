package node

import (
	"kstorage/internal/config"
	"kstorage/metaprops"
)

// CheckFirstStart refuses an unformatted node whose list of controllers has lost an address, because its start would
// format it.
func CheckFirstStart(c *config.Config) error {
	if metaprops.Load(nil, c.MetadataLogDir, nil).Dirs[0].State != metaprops.Empty {
		return nil
	}
	return c.CheckControllerLists()
}
