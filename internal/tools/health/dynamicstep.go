package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"kstorage/features"
	"kstorage/internal/base/evidence"
	"kstorage/internal/base/shell"
	"kstorage/internal/config/addressing"
)

// StepRequest says how the user has asked for the step from a static quorum to a dynamic one.
type StepRequest int

// The ways to ask for the step.
const (
	// WithRelease is one of the levels of a release. The step cannot be undone, so it is left out in doubt.
	WithRelease StepRequest = iota
	// ByName is kraft.version itself. The step is refused only for an address that is seen to fail.
	ByName
)

// DynamicStep has the addresses that the step to a dynamic quorum would store, and those that it would replace.
type DynamicStep struct {
	Request    StepRequest
	Listener   string           // the first controller listener
	Entries    map[int32]string // in the leader's controller.quorum.voters
	Advertised evidence.Value[Advertised]

	// Unreached says why this machine does not connect to the advertised address of a voter, although it connects to
	// the entry. Only ByName needs it.
	Unreached map[int32]string
}

// Replacements returns the voters whose address the step is known to replace.
func (s DynamicStep) Replacements() []addressing.Replacement {
	advertised, _ := s.Advertised.Get()
	return addressing.Replacements(s.Entries, func(id int32) string { return advertised[id] })
}

// Obstacle returns why the quorum must stay static, with the way out, or "". Unknown addresses pass with a warning,
// because a client that reaches only the brokers could not take the step otherwise.
func (s DynamicStep) Obstacle() string {
	advertised, _ := s.Advertised.Get()
	replaced := s.Replacements()
	if len(replaced) == 0 {
		return advertised.conflict()
	}
	if shared := advertised.sharing(); shared != "" {
		return shared + ", and " + s.describe(replaced)
	}
	fails := func(r addressing.Replacement) bool { return s.failure(r) != "" }
	if s.Request == ByName && !slices.ContainsFunc(replaced, fails) {
		return ""
	}
	return s.describe(replaced)
}

// JudgeStep is s.Obstacle, and also leaves the step out of a release while the controllers do not register. No command
// can show their addresses then, so a warning would not help. The other levels of the release end that state.
func (v *View) JudgeStep(s DynamicStep) string {
	present := v.metadataVersion()
	hidesAddresses := present != 0 && !present.SupportsControllerRegistration() // Confluent Server has no such level
	if s.Request == ByName || !hidesAddresses || !addressing.OnSeveralMachines(s.Entries) {
		return s.Obstacle()
	}
	return fmt.Sprintf("at metadata.version %v, the voters do not show the addresses that a dynamic quorum would "+
		"store; repeat the upgrade once that level has risen", present)
}

// failure returns why an advertised address is known to fail, or "".
func (s DynamicStep) failure(r addressing.Replacement) string {
	if r.IsLoopback() {
		return "a loopback address"
	}
	return s.Unreached[r.NodeID]
}

// describe also names the voters whose address works on this machine, because that may be the machine's own name.
func (s DynamicStep) describe(replaced []addressing.Replacement) string {
	var voters []string
	for _, r := range replaced {
		address := r.Advertised
		if why := s.failure(r); why != "" {
			address += " (" + why + ")"
		}
		voters = append(voters, addressChange(r.NodeID, address, r.Listed))
	}
	return fmt.Sprintf("a dynamic quorum would look for %s. It stores the advertised addresses, and can lose its "+
		"leader if they fail. Write the entry of each such voter into its advertised.listeners, as in %s://%s, or into "+
		"listeners if Kafka's image refuses that setting. Then restart one voter at a time",
		strings.Join(voters, ", "), s.Listener, replaced[0].Listed)
}

func addressChange(id int32, advertised, entry string) string {
	return fmt.Sprintf("voter %d at %s instead of %s", id, advertised, entry)
}

// Warning returns the warning for a step without an obstacle. It names the addresses that change, or says how to check
// them.
func (s DynamicStep) Warning(l features.Level) string {
	oneWay := l.String() + " cannot be undone: it makes the static quorum dynamic"
	reach := oneWay + ". The nodes then reach the voters at their advertised addresses"
	advertised, known := s.Advertised.Get()
	if !known {
		return fmt.Sprintf("%s, which this command cannot see. Each voter needs its own, at which all nodes reach it, "+
			"such as its entry; to check that, run: %v", reach, s.statusCommand())
	}
	var changes []string
	for _, id := range slices.Sorted(maps.Keys(advertised)) {
		if !addressing.Same(advertised[id], s.Entries[id]) {
			changes = append(changes, addressChange(id, advertised[id], s.Entries[id]))
		}
	}
	if changes == nil {
		return oneWay
	}
	return reach + ": " + strings.Join(changes, ", ")
}

// statusCommand asks the first controller listener, on which status shows the advertised addresses.
func (s DynamicStep) statusCommand() shell.Command {
	if len(s.Entries) == 0 {
		return shell.Kstorage("status", "--bootstrap-controller", "VOTERS")
	}
	var addresses []string
	for _, id := range slices.Sorted(maps.Keys(s.Entries)) {
		addresses = append(addresses, s.Entries[id])
	}
	return shell.Kstorage("status", "--bootstrap-controller", strings.Join(addresses, ","))
}
