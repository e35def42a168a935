package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"
	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
	"kstorage/internal/client"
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
}

func (s *session) addController(ctx *urfave.Context) error {
	option, fromEnv := "config", ctx.Bool("config-from-env")
	if !fromEnv && (ctx.String(option) == "" || !s.Typed(option) && s.Typed("command-config")) {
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
		Document: s.Document(), NodeID: controller.NodeID, DirectoryID: kafkaid.String(controller.DirectoryID),
		Endpoints: endpoints(controller.Endpoints), DryRun: ctx.Bool("dry-run"),
	}
	if document.DryRun {
		s.warnOfCheck(ctx, func(ctx context.Context) error { return cluster.CheckAddition(ctx, controller) })
	} else if err := cluster.AddController(ctx.Context, controller); err != nil {
		return err
	}
	return s.Result(document, controller.AddedText(document.DryRun))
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
	directoryID uuid.UUID // zero if it is left out, to unregister a former voter
	unregister  bool
}

func (s *session) parseRemoval(ctx *urfave.Context) (r removal, err error) {
	node, directory := ctx.String("controller-id"), ctx.String("controller-directory-id")
	r.unregister = ctx.Bool("unregister")
	var missing []string
	if node == "" {
		missing = append(missing, "--controller-id")
	}
	if directory == "" && !r.unregister {
		missing = append(missing, "--controller-directory-id")
	}
	if len(missing) > 0 {
		return r, cli.Usage("remove-controller needs %s", strings.Join(missing, " and "))
	}
	nodeID, err := strconv.ParseInt(node, 10, 32)
	if err != nil || nodeID < 0 {
		return r, cli.Usage("the value of %s is not a node id, a number from 0 to %d: %q",
			s.From["controller-id"], math.MaxInt32, node)
	}
	r.nodeID = int32(nodeID)
	if directory != "" {
		if r.directoryID, err = kafkaid.Parse(directory); err != nil {
			return r, cli.Usage("the value of %s is not a directory id: %v", s.From["controller-directory-id"], err)
		}
	}
	return r, nil
}

// removeVoter takes the controller out of the voter set, and returns the line to print. A former voter that is to be
// unregistered needs neither.
func (s *session) removeVoter(ctx *urfave.Context, cluster *client.Cluster, r removal) (text string, err error) {
	text = client.RemovedText(r.nodeID, r.directoryID, ctx.Bool("dry-run"))
	check := func(ctx context.Context) error {
		err := cluster.CheckRemoval(ctx, r.nodeID, r.directoryID)
		if r.unregister && errors.Is(err, client.ErrNotVoter) {
			s.Warn(fmt.Sprintf("controller %d is not a voter, so only its registration is affected", r.nodeID))
			text, err = "", nil
		}
		return err
	}
	if ctx.Bool("dry-run") {
		s.warnOfCheck(ctx, check)
		return text, nil
	}
	switch err := check(ctx.Context); {
	case errors.Is(err, client.ErrInvalidChange) && ctx.String("controller-directory-id") == "":
		return "", cli.Usage("%v; a voter needs --controller-directory-id", err)
	case errors.Is(err, client.ErrInvalidChange), errors.Is(err, client.ErrNotVoter):
		// The leader refuses it, with the error that scripts know from Kafka's tool.
	case err != nil || text == "":
		return "", err
	}
	return text, cluster.RemoveController(ctx.Context, r.nodeID, r.directoryID)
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
	text, err := s.removeVoter(ctx, cluster, r)
	if err != nil {
		return err
	}
	document := changedController{
		NodeID: r.nodeID, DirectoryID: kafkaid.String(r.directoryID), DryRun: ctx.Bool("dry-run"),
	}
	if r.unregister {
		if !document.DryRun {
			err = cluster.UnregisterController(ctx.Context, r.nodeID)
		}
		document.Unregistered = new(err == nil && !document.DryRun)
		if err == nil {
			text += client.UnregisteredText(r.nodeID, document.DryRun)
		}
	}
	document.Document = s.Document()
	return errors.Join(s.Result(document, text), err)
}
