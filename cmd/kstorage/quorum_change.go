package main

import (
	"context"
	"errors"
	"fmt"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/cli"
	"kstorage/internal/config"
	"kstorage/internal/tools/client"
)

// changedController is the JSON document of add-controller and remove-controller.
type changedController struct {
	cli.Document
	NodeID       int32    `json:"nodeId"`
	DirectoryID  string   `json:"directoryId"`
	Endpoints    []string `json:"endpoints,omitempty"`
	DryRun       bool     `json:"dryRun"`
	Unregistered *bool    `json:"unregistered,omitempty"` // if --unregister was given
	Replaced     string   `json:"replacedDirectoryId,omitempty"`
}

// voterChange returns what add-controller and remove-controller have in common.
func (s *session) voterChange(o *quorumOptions) client.VoterChange {
	return client.VoterChange{DryRun: o.dryRun.On, HasTimeout: o.Timeout.Value != "", Warn: s.Warn}
}

// newControllerConfig returns the options that name the configuration of the controller to add.
func (o *quorumOptions) newControllerConfig() (*cli.ConfigOptions, error) {
	named := o.ConfigOptions
	if named.ConfigFromEnv.On {
		return &named, nil
	}
	// Kafka's tool reads the file of --command-config. That argument also overrides the variable of --config.
	isOverridden := !named.ConfigFile.Typed() && o.CommandConfig.Typed() && o.HasBootstrap()
	if named.ConfigFile.Value == "" || isOverridden {
		named.ConfigFile = o.CommandConfig
	}
	if named.ConfigFile.Value == "" {
		return nil, cli.Usage("add-controller needs the option --config (or KSTORAGE_CONFIG), " +
			"the configuration of the new controller")
	}
	return &named, nil
}

// readNewController reads the configuration of the controller to add. With given addresses, it need not say how the
// controller reaches the quorum.
func (s *session) readNewController(o *quorumOptions) (*config.Config, error) {
	named, err := o.newControllerConfig()
	if err != nil {
		return nil, err
	}
	if !o.HasBootstrap() {
		return s.NodeConfig(named)
	}
	in, err := s.ConfigInput(named)
	if err != nil {
		return nil, err
	}
	conf, err := config.ParseVoter(in, s.Env)
	if err != nil {
		return nil, err
	}
	s.WarnAll(conf.Warnings)
	return conf, nil
}

// clusterToJoin returns the cluster of a new controller. Given addresses may be those of any listener, so they do not
// get the controller's credentials.
func (s *session) clusterToJoin(o *quorumOptions, conf *config.Config) (*client.Cluster, error) {
	o.ForServer = true // a voter that cannot reach the leader can keep the quorum from committing
	if o.HasBootstrap() {
		return s.ClusterAtAddresses(&o.ClusterOptions, version)
	}
	options := o.ClusterOptions
	options.BootstrapController = cli.Text{} // an empty argument only turns off the variables
	return s.ClusterOfNode(&options, version, conf)
}

func (s *session) addController(ctx context.Context, o *quorumOptions) error {
	conf, err := s.readNewController(o)
	if err != nil {
		return err
	}
	cluster, err := s.clusterToJoin(o, conf)
	if err != nil {
		return err
	}
	defer cluster.Close()
	if o.replace.On && o.Timeout.Value != "" && !o.dryRun.On {
		client.AwaitFormat(ctx, conf, cluster.Remaining(), s.Note)
	}
	controller, err := client.ReadController(conf, s.LocalHostName)
	if err != nil {
		return err
	}
	addition := client.Addition{VoterChange: s.voterChange(o), Controller: controller, Replace: o.replace.On}
	old, err := addition.Run(ctx, cluster)
	if err != nil {
		return err
	}
	document := changedController{
		Document:    s.Document(),
		NodeID:      controller.NodeID,
		DirectoryID: kafkaid.String(controller.DirectoryID),
		Endpoints:   client.EndpointTexts(controller.Endpoints),
		DryRun:      o.dryRun.On,
	}
	text := controller.AddedText(o.dryRun.On)
	switch {
	case old == nil:
	case old.DirectoryID == controller.DirectoryID:
		text = fmt.Sprintf("Controller %d with directory id %s is already a voter\n", old.NodeID, document.DirectoryID)
	default:
		document.Replaced = kafkaid.String(old.DirectoryID)
		text = client.RemovedText(old.NodeID, old.DirectoryID, o.dryRun.On) + text
	}
	return s.Result(document, text)
}

func (s *session) parseRemoval(o *quorumOptions) (r client.Removal, err error) {
	if o.controllerID.Value == "" {
		return r, cli.Usage("remove-controller needs --controller-id")
	}
	r.VoterChange = s.voterChange(o)
	r.Unregister = o.unregister.On
	r.NodeID, err = s.NodeID(o.controllerID.Value, o.controllerID.From)
	if err != nil {
		return r, err
	}
	// An empty id comes from a script that has failed to look it up, and must not stand for any voter. With
	// --unregister it cannot, because that removes no voter without an id.
	isLeftOut := !o.directoryID.IsSet() || (o.directoryID.Value == "" && r.Unregister)
	if isLeftOut {
		return r, nil
	}
	id, err := kafkaid.Parse(o.directoryID.Value)
	if err != nil {
		return r, cli.Usage("the value of %s is not a directory id: %v", o.directoryID.From, err)
	}
	r.DirectoryID = &id
	return r, nil
}

func (s *session) removeController(ctx context.Context, o *quorumOptions) error {
	removal, err := s.parseRemoval(o)
	if err != nil {
		return err
	}
	cluster, err := s.Cluster(&o.ClusterOptions, version)
	if err != nil {
		return err
	}
	defer cluster.Close()
	removed, err := removal.Run(ctx, cluster)
	if errors.Is(err, client.ErrNeedsDirectoryID) {
		e := cli.Usage("%v", err)
		e.Fix = "or run the command without --unregister first"
		return e
	}
	if removed == nil {
		return err
	}
	document := changedController{
		Document:    s.Document(),
		NodeID:      removal.NodeID,
		DirectoryID: kafkaid.String(removed.DirectoryID),
		DryRun:      o.dryRun.On,
	}
	text := ""
	if !removed.FormerVoter {
		text = client.RemovedText(removal.NodeID, removed.DirectoryID, o.dryRun.On)
	}
	if removal.Unregister {
		document.Unregistered = new(err == nil && !o.dryRun.On)
		if err == nil {
			text += client.UnregisteredText("KRaft controller", removal.NodeID, o.dryRun.On)
		}
	}
	return errors.Join(s.Result(document, text), err)
}
