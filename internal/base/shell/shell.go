// Package shell builds the commands that the programs print for an operator to paste. It runs none.
//
// A command is a list of words until it is printed, so no path, address or cluster id can change its meaning. This
// package alone knows how a word is quoted, by which names the programs are called, and where a command takes the
// options that name the cluster.
package shell

import (
	"fmt"
	"slices"
	"strings"
)

// Command is a program with its arguments.
type Command struct{ words []string }

// Program returns a command of another program, such as rm or kafka-configs.sh.
func Program(name string, arguments ...string) Command {
	return Command{words: []string{name}}.With(arguments...)
}

// Kstorage returns a command of kstorage that needs neither a cluster nor a node's configuration. A sentence also uses
// it to name a command.
func Kstorage(command string, arguments ...string) Command {
	return Command{words: ownNames.kstorage(command)}.With(arguments...)
}

// With returns the command with more arguments.
func (c Command) With(arguments ...string) Command {
	return Command{words: slices.Concat(c.words, arguments)}
}

// WithOption returns the command with one more Option.
func (c Command) WithOption(name, value string) Command { return c.With(Option(name, value)...) }

// AfterStart returns the command with a timeout, for an operator who has just started a node. The start of a service
// returns long before its server runs, and a command without a timeout soon gives up on an address that refuses it.
func (c Command) AfterStart() Command { return c.With("--timeout", "5m") }

// OverSSH returns the command that runs c on a host. ssh passes its arguments to a second shell there, so they are
// quoted twice.
func (c Command) OverSSH(host string) Command {
	ssh := Program("ssh")
	if strings.HasPrefix(host, "-") {
		ssh = ssh.With("--")
	}
	return ssh.With(host).With(quoteAll(c.words)...)
}

// String returns the command as one line for sh, bash or zsh.
func (c Command) String() string { return strings.Join(quoteAll(c.words), " ") }

// Remark returns the words that end the sentence before a command with an empty value, which would otherwise look like
// a mistake. They begin with a blank. For any other command, it returns "".
func (c Command) Remark() string {
	i := slices.Index(c.words, "")
	if i < 1 {
		return ""
	}
	return " (the empty value of " + c.words[i-1] + " is intended)"
}

// Target is the options that name a cluster or a node: its addresses, its configuration, or both.
type Target []string

// FileOfNode stands for the configuration of another node, whose path only the operator knows.
func FileOfNode(id int32) Target { return Target{"--config", fmt.Sprintf("NODE%d.properties", id)} }

// FileOfAnyNode is FileOfNode for a node whose id is unknown, or does not matter.
func FileOfAnyNode() Target { return Target{"--config", "NODE.properties"} }

// Kstorage returns a command of kstorage for the target.
func (t Target) Kstorage(command string, arguments ...string) Command {
	return Kstorage(command, t...).With(arguments...)
}

// Kfeatures returns a command of kfeatures for the target, which precedes the command, as Kafka's tool requires.
func (t Target) Kfeatures(command string, arguments ...string) Command {
	return Program(NameOf(kfeatures), t...).With(command).With(arguments...)
}

// AddController returns the command that makes the node with this configuration a voter, with the addresses and the
// credentials in its own file. The empty argument turns off the variables with addresses, beside which the command
// would not use these credentials. Print its Remark with it.
func (t Target) AddController() Command {
	return Kstorage("quorum", "--bootstrap-controller", "", "add-controller").With(t...)
}

// Option returns the words of an option whose value comes from a user or a cluster. If the parser would take the value
// for another option or for a file of arguments, they are one word.
func Option(name, value string) []string {
	looksLikeOption := strings.HasPrefix(value, "-") && value != "-"
	if looksLikeOption || strings.HasPrefix(value, "@") {
		return []string{name + "=" + value}
	}
	return []string{name, value}
}

// Path returns a path in a form that no program takes for an option or for a file of arguments.
func Path(path string) string {
	if strings.HasPrefix(path, "-") || strings.HasPrefix(path, "@") {
		return "./" + path
	}
	return path
}
