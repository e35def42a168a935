package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"kstorage/features"
	"kstorage/internal/base/shell"
	"kstorage/internal/config/addressing"
)

// This file words the warnings and the ways out of the step to a dynamic quorum. The first line of an obstacle is the
// verdict, and each further line is one step.

// awaitNewAddress follows the advice to restart voters before the step. A Kafka follower registers its new address at
// once, but sends UpdateRaftVoter only after a fetch timeout. An earlier step would store its former address.
const awaitNewAddress = "wait ten seconds after the last restart"

// adviceForUnseen is the obstacle of a client that cannot see what the voters advertise.
func (s DynamicStep) adviceForUnseen() string {
	verdict := "this command cannot see the addresses that a dynamic quorum would store"
	if s.mayBeOnOneMachine() {
		verdict += ", and " + s.doubtOfOneMachine()
	}
	return strings.Join([]string{
		verdict,
		"repeat the upgrade with " + strings.Join(shell.FileOfNode(s.LeaderID), " "),
		"or with --bootstrap-controller " + s.entries() + " and a --command-config for that listener",
		"or keep controller.quorum.voters",
	}, "\n")
}

// describe also names the voters whose address works on this machine, because that may be the machine's own name.
func (s DynamicStep) describe(doubtful []addressing.Replacement) string {
	var voters []string
	for _, r := range doubtful {
		voters = append(voters, addressChange(r, s.failure(r)))
	}
	effect := "It stores the advertised addresses, and can lose its leader if the voters cannot be reached there"
	if s.mayBeOnOneMachine() {
		effect = "It stores the advertised addresses, and " + s.doubtOfOneMachine()
	}
	lines := []string{
		fmt.Sprintf("a dynamic quorum would look for %s. %s", strings.Join(voters, ", "), effect),
		"first " + addressing.PrepareBrokers,
		"for each voter named above, take the address by which the other nodes list it in controller.quorum.voters, " +
			"and write that into its advertised.listeners, keeping its other listeners, as in " + s.example(doubtful),
	}
	if s.mayBeOnOneMachine() {
		lines = append(lines, "write that address into the controller.quorum.voters of the voters too, "+
			"so that this command sees it")
	}
	lines = append(lines,
		"then restart one voter at a time, and "+awaitNewAddress,
		"if Kafka's image refuses advertised.listeners, see docs/dynamic-quorum.md")
	return strings.Join(append(lines, s.otherWaysOut(doubtful)...), "\n")
}

// otherWaysOut returns the advice for the case that the advertised addresses work.
func (s DynamicStep) otherWaysOut(doubtful []addressing.Replacement) (lines []string) {
	if s.mayBeOnOneMachine() {
		lines = append(lines, "only if all nodes run on one machine, and none in a container with its own network, "+
			"repeat the upgrade with --feature kraft.version=1 instead")
	}
	if slices.ContainsFunc(doubtful, func(r addressing.Replacement) bool { return s.Uncertified[r.NodeID] }) {
		lines = append(lines, "if neither the voters nor the brokers check host names in certificates, run this command "+
			"with their settings instead: pass a voter's server.properties with --config, and no --command-config")
	}
	if slices.ContainsFunc(doubtful, func(r addressing.Replacement) bool { return s.Unreached[r.NodeID].JavaMayResolve }) {
		// A line on this machine alone would also pass a name that no node resolves, so the condition comes first.
		lines = append(lines, "unlike Kafka, kstorage cannot load the modules of /etc/nsswitch.conf. If this command "+
			"cannot resolve a name, keep it only if getent hosts NAME resolves it on all nodes. In that case, add it to "+
			"/etc/hosts on this machine, so that the command can check it. Each kstorage node needs that line too")
	}
	return lines
}

// example returns a listener to advertise. It never uses the leader's own entry, which behind NAT is a private address.
func (s DynamicStep) example(doubtful []addressing.Replacement) string {
	for _, r := range doubtful {
		if r.NodeID != s.LeaderID && addressing.NamesMachine(r.Listed) {
			return fmt.Sprintf("%s://%s for voter %d", s.Listener, r.Listed, r.NodeID)
		}
	}
	return s.Listener + "://HOST:PORT"
}

// addressChange says where a dynamic quorum looks for a voter. failure is why that address fails, or "".
func addressChange(r addressing.Replacement, failure string) string {
	text := fmt.Sprintf("voter %d at %s", r.NodeID, r.Advertised)
	if failure != "" {
		text += " (" + failure + ")"
	}
	if !addressing.Same(r.Advertised, r.Listed) {
		text += " instead of " + r.Listed
	}
	return text
}

// undecidedWarning is for a preview of a step for which IsUndecided holds.
func (v *View) undecidedWarning(l features.Level) string {
	why := "this command has not seen the addresses of all voters"
	if v.Step.Postponed {
		why = fmt.Sprintf("the voters show their addresses only from %v on", ControllerRegistration)
	}
	return fmt.Sprintf("%v is undecided, because %s. The upgrade raises it only if it sees that the addresses are "+
		"safe for a dynamic quorum. Raising it cannot be undone", l, why)
}

// StepWarning returns the warning for a step without an obstacle. It names the addresses that change.
func (v *View) StepWarning(s DynamicStep, l features.Level) string {
	oneWay := l.String() + " cannot be undone: it makes the static quorum dynamic"
	if len(s.Entries) == 0 { // no leader has shown that the quorum is static
		oneWay = l.String() + " cannot be undone: if the quorum is still static, it becomes dynamic"
	}
	reach := oneWay + ". The nodes then reach the voters at their advertised addresses"
	if s.Advertised.IsUnknown() {
		return reach + ", which this command cannot see" + v.checkAddresses(s)
	}
	var changes []string
	for _, r := range s.Changes() {
		changes = append(changes, addressChange(r, ""))
	}
	if changes == nil {
		return oneWay
	}
	return reach + ": " + strings.Join(changes, ", ")
}

// checkAddresses continues the warning of a step with unknown addresses. It returns "" if a later look may see them.
func (v *View) checkAddresses(s DynamicStep) string {
	if s.Postponed {
		return ""
	}
	status := shell.Kstorage("status", "--bootstrap-controller", cmp.Or(s.entries(), "VOTERS"))
	return ". Each voter needs its own address in advertised.listeners, at which all nodes reach it, such as the one " +
		"in controller.quorum.voters" + v.IfControllersServe(fmt.Sprintf("; to check that, run: %v", status))
}

// entries returns the listed addresses, which are on the first controller listener.
func (s DynamicStep) entries() string {
	var addresses []string
	for _, id := range slices.Sorted(maps.Keys(s.Entries)) {
		addresses = append(addresses, s.Entries[id])
	}
	return strings.Join(addresses, ",")
}
