package node

import (
	"errors"
	"fmt"
	"maps"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/security"
)

// rereadPause is how often the config providers of dynamic stores are asked again. With Kafka, the operator repeats
// the request after a provider's value has changed. That leaves the settings in the metadata as they are. A file that
// stores follow is read as often: see fileStores.
const rereadPause = 5 * time.Second

// dynamicStores applies the dynamic settings of key stores and trust stores. Only followDynamic uses it.
type dynamicStores struct {
	node       *node
	ofFile     *fileStores
	dynamic    map[string]string // as last applied
	again      <-chan time.Time  // fires when apply must be repeated; nil: only the metadata can change the settings
	unresolved standingWarnings
}

func newDynamicStores(n *node) *dynamicStores {
	return &dynamicStores{node: n, ofFile: newFileStores(n.Config, n.Log)}
}

func (d *dynamicStores) apply(settings config.Node) {
	n, dynamic := d.node, acceptedSettings(settings)
	d.ofFile.update(d.dynamic, dynamic)
	d.dynamic = dynamic
	c, unresolved := d.ofFile.config().WithDynamicStores(dynamic)
	d.ofFile.remember(c)
	n.withDynamicStores.Store(c)
	for _, line := range d.unresolved.replace(warningLines(c, unresolved)) {
		n.Log.Warn("A config provider of the dynamic settings has failed", "error", line)
	}
	s := &n.settings
	for _, l := range s.Listeners {
		l.Security.Stores().Reconfigure(c.Security(l.Name), l.Name == c.ControllerListener())
	}
	s.ToControllers.Stores().Reconfigure(c.Security(c.ControllerListener()), true)
	s.ToBrokers.Stores().Reconfigure(c.Security(c.BrokerListener), false)

	d.again = nil
	if config.StoresUseProviders(dynamic) || d.ofFile.followsFile() {
		d.again = time.After(rereadPause)
	}
}

// acceptedSettings returns the dynamic settings that apply to a node. Its own take precedence over the cluster's.
func acceptedSettings(settings config.Node) map[string]string {
	running := settings.Running()
	maps.Copy(running.All, running.Own)
	return running.All
}

// checkDynamicTrust refuses a start if the file of a dynamic trust store is unusable. The node would trust the CAs that
// the operator has withdrawn. It is not stopped later, because one wrong request would then stop a whole quorum.
func checkDynamicTrust(file *config.Config, dynamic map[string]string) error {
	c, unresolved := file.WithDynamicStores(dynamic)
	var errs []error
	for listener, key := range file.DynamicTrustStores(dynamic) {
		if p, ok := errors.AsType[*problem.Problem](security.CheckTrustFile(c.Security(listener))); ok {
			const fix = "put the trust store at that path, or delete the dynamic setting %s of node %d through the other " +
				"nodes; then start this node again"
			p.AddFix(fmt.Sprintf(fix, key, c.NodeID))
			errs = append(errs, p)
		}
	}
	if errs == nil {
		return nil
	}
	// A provider's error comes first, because the store then only seems to have a wrong path or password.
	return c.Conceal(errors.Join(unresolved, errors.Join(errs...)))
}
