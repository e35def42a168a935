package autoformat

import (
	"context"
	"fmt"
	"io/fs"

	"kstorage/internal/autoformat/rendezvous"
	"kstorage/internal/client"
	"kstorage/internal/config"
	"kstorage/internal/evidence"
	"kstorage/internal/wire"
)

// FindEmptyVoter asks the process at an address whether it is an initial voter that waits with an empty disk. The
// request has the TLS and SASL settings of conf, and changes nothing there. dial connects without TLS and SASL.
func FindEmptyVoter(
	ctx context.Context, conf *config.Config, dial wire.DialFunc, address string,
) evidence.Value[rendezvous.Voter] {
	protection, err := client.NodeSecurity(conf)
	if err != nil {
		return evidence.Missing[rendezvous.Voter]("%v", err)
	}
	self := wire.Self{ClientID: fmt.Sprint("recover-", conf.NodeID)}
	c := wire.NewClient(address, self, wire.Secure(protection, self, dial))
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	peer, _, err := probe(ctx, c, rendezvous.Status{}, nil)
	switch {
	case err != nil:
		return evidence.Missing[rendezvous.Voter]("it %s", explain(err).Where)
	case peer == nil:
		return evidence.Missing[rendezvous.Voter]("a controller runs there")
	case peer.Formatted:
		return evidence.Missing[rendezvous.Voter]("--auto has formatted it for a new cluster")
	}
	return evidence.Of(peer.Voter)
}

// RequireMounted refuses a node with an empty log directory on a volume that is not mounted. root is as in Options.
func RequireMounted(root fs.FS, conf *config.Config) error {
	_, err := checkMounts(root, readDirectories(conf))
	return err
}
