package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"
	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
	"kstorage/internal/client"
	"kstorage/internal/health"
	"kstorage/internal/kafkaid"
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

func (s *session) addController(ctx *urfave.Context) error {
	option := "config"
	fromEnv := ctx.Bool("config-from-env")
	isOverridden := !s.Typed(option) && s.Typed("command-config")
	if !fromEnv && (ctx.String(option) == "" || isOverridden) {
		option = "command-config" // as in Kafka's tool; an argument overrides a variable
	}
	if !fromEnv && ctx.String(option) == "" {
		return cli.Usage("add-controller needs the option --config (or KSTORAGE_CONFIG), " +
			"the configuration of the new controller")
	}
	conf, err := s.config(ctx, option)
	if err != nil {
		return err
	}
	controller, err := client.ReadController(conf, s.LocalHostName)
	if err != nil {
		return err
	}
	cluster, err := s.Cluster(ctx, version)
	if err != nil {
		return err
	}
	defer cluster.Close()
	document := changedController{
		NodeID: controller.NodeID, DirectoryID: kafkaid.String(controller.DirectoryID),
		Endpoints: client.EndpointTexts(controller.Endpoints), DryRun: ctx.Bool("dry-run"),
	}
	old, err := s.addVoter(ctx, cluster, controller)
	if err != nil {
		return err
	}
	text := controller.AddedText(document.DryRun)
	if old != nil && old.DirectoryID == controller.DirectoryID {
		text = fmt.Sprintf("Controller %d with directory id %s is already a voter\n", old.NodeID, document.DirectoryID)
	} else if old != nil {
		document.Replaced = kafkaid.String(old.DirectoryID)
		text = client.RemovedText(old.NodeID, old.DirectoryID, document.DryRun) + text
	}
	document.Document = s.Document()
	return s.Result(document, text)
}

// addVoter makes the controller a voter. With --replace, it returns the voter that had its node id.
func (s *session) addVoter(
	ctx *urfave.Context, cluster *client.Cluster, c client.Controller,
) (old *health.Replica, err error) {
	switch replace := ctx.Bool("replace"); {
	case ctx.Bool("dry-run"):
		s.warnOfCheck(ctx, func(ctx context.Context) (err error) {
			if replace {
				old, err = cluster.Voters().CheckReplacement(ctx, c)
			}
			if err != nil || old != nil {
				return err
			}
			return cluster.Voters().CheckAddition(ctx, c)
		})
		return old, nil
	case !replace:
		return nil, cluster.Voters().Add(ctx.Context, c)
	}
	old, err = cluster.Voters().CheckReplacement(ctx.Context, c)
	if err != nil {
		return nil, err
	}
	return old, cluster.Voters().Replace(ctx.Context, c, old)
}

// dryRunTimeout bounds the check of a dry run without --timeout. Kafka's dry run needs no cluster.
const dryRunTimeout = 10 * time.Second

// warnOfCheck runs the check of a dry run. Its outcome changes neither the result nor the exit code.
func (s *session) warnOfCheck(ctx *urfave.Context, check func(context.Context) error) {
	limited, cancel := context.WithTimeout(ctx.Context, dryRunTimeout)
	defer cancel()
	if ctx.String("timeout") != "" {
		limited = ctx.Context
	}
	switch err := check(limited); {
	case err == nil:
	case errors.Is(err, context.DeadlineExceeded):
		s.Warn("the change was not checked: no leader has responded in time")
	default:
		s.Warn(err.Error())
	}
}

// removal is what remove-controller is asked to do.
type removal struct {
	nodeID      int32
	directoryID uuid.UUID // zero if it is left out
	lookUp      bool      // take the directory id from the voter set
	unregister  bool
}

func (s *session) parseRemoval(ctx *urfave.Context) (r removal, err error) {
	node := ctx.String("controller-id")
	directory := ctx.String("controller-directory-id")
	r.unregister = ctx.Bool("unregister")
	if node == "" {
		return r, cli.Usage("remove-controller needs --controller-id")
	}
	r.nodeID, err = cli.NodeID(node, s.From["controller-id"])
	if err != nil {
		return r, err
	}
	// Scripts rely on two refusals: --unregister without a directory id never removes a voter, and an id that they have
	// failed to look up does not stand for any voter.
	r.lookUp = !r.unregister && !ctx.IsSet("controller-directory-id")
	mayBeEmpty := r.lookUp || r.unregister
	if directory != "" || !mayBeEmpty {
		r.directoryID, err = kafkaid.Parse(directory)
		if err != nil {
			return r, cli.Usage("the value of %s is not a directory id: %v", s.From["controller-directory-id"], err)
		}
	}
	return r, nil
}

// removeVoter takes the controller out of the voter set, fills in its directory id, and returns the line to print. A
// former voter that is to be unregistered needs none of that.
func (s *session) removeVoter(ctx *urfave.Context, cluster *client.Cluster, r *removal) (text string, err error) {
	former := false
	check := func(ctx context.Context) (err error) {
		r.directoryID, err = cluster.Voters().CheckRemoval(ctx, r.nodeID, r.directoryID, r.lookUp)
		former = r.unregister && errors.Is(err, health.ErrNotVoter)
		if former {
			s.Warn(fmt.Sprintf("controller %d is not a voter, so only its registration is affected", r.nodeID))
			return nil
		}
		if r.unregister && r.directoryID == uuid.Nil && errors.Is(err, health.ErrInvalidChange) {
			e := cli.Usage("%v; with --unregister, a voter needs --controller-directory-id", err)
			e.Fix = "or run the command without --unregister first"
			return e
		}
		return err
	}
	if ctx.Bool("dry-run") {
		s.warnOfCheck(ctx, check)
	} else {
		err = check(ctx.Context)
		wantsLeadersError := leaderRefuses(err) && !r.lookUp
		if !former && (err == nil || wantsLeadersError) {
			err = cluster.Voters().Remove(ctx.Context, r.nodeID, r.directoryID)
		}
	}
	if former {
		return "", nil
	}
	return client.RemovedText(r.nodeID, r.directoryID, ctx.Bool("dry-run")), err
}

// leaderRefuses reports whether the leader would refuse the change too. Scripts expect its error, as from Kafka's tool.
func leaderRefuses(err error) bool {
	return errors.Is(err, health.ErrInvalidChange) || errors.Is(err, health.ErrNotVoter)
}

func (s *session) removeController(ctx *urfave.Context) error {
	r, err := s.parseRemoval(ctx)
	if err != nil {
		return err
	}
	cluster, err := s.Cluster(ctx, version)
	if err != nil {
		return err
	}
	defer cluster.Close()
	text, err := s.removeVoter(ctx, cluster, &r)
	if err != nil {
		return err
	}
	document := changedController{
		NodeID: r.nodeID, DirectoryID: kafkaid.String(r.directoryID), DryRun: ctx.Bool("dry-run"),
	}
	if r.unregister {
		if !document.DryRun {
			err = cluster.Registrations().UnregisterController(ctx.Context, r.nodeID)
		}
		document.Unregistered = new(err == nil && !document.DryRun)
		if err == nil {
			text += client.UnregisteredText("KRaft controller", r.nodeID, document.DryRun)
		}
	}
	document.Document = s.Document()
	return errors.Join(s.Result(document, text), err)
}
