package cli

import (
	"regexp"
	"slices"
	"strings"

	"kstorage/internal/base/problem"
)

// Connection returns the options that name the cluster, for a command that the user is to run next. It is known once
// Cluster has returned.
func (s *Session) Connection() string { return s.connection }

// ConnectionWith is Connection with the addresses of more brokers, if --bootstrap-server has named the cluster.
func (s *Session) ConnectionWith(o *ClusterOptions, brokers []string) string {
	extended := o.BootstrapServer
	if s.connection != arguments(extended, o.CommandConfig) {
		return s.connection
	}
	for _, address := range brokers {
		if !slices.Contains(strings.Split(extended.Value, ","), address) {
			extended.Value += "," + address
		}
	}
	return arguments(extended, o.CommandConfig)
}

// arguments returns the options that have a value, as words for a shell.
func arguments(options ...Text) string {
	var words []string
	for _, option := range options {
		if option.Value != "" {
			words = append(words, "--"+option.Name, problem.ShellWord(option.Value))
		}
	}
	return strings.Join(words, " ")
}

var (
	// clusterCommand matches a command that needs a cluster. The options for that follow one of its two groups.
	clusterCommand = regexp.MustCompile(
		`\b(?:(kfeatures) (?:describe|plan|upgrade|downgrade)|(kstorage (?:status|quorum|unregister|elect)))\b`)
	clusterOption = regexp.MustCompile(` --(bootstrap-|config)`)
)

// WithConnection adds Connection to each command in a text that needs a cluster and names none, so that the command
// runs as pasted. The packages that give advice then need not know how the user has named the cluster.
func (s *Session) WithConnection(text string) string {
	if s.connection == "" {
		return text
	}
	var b strings.Builder
	copied := 0
	for _, match := range clusterCommand.FindAllStringSubmatchIndex(text, -1) {
		at := max(match[3], match[5])
		restOfLine, _, _ := strings.Cut(text[at:], "\n")
		if !clusterOption.MatchString(restOfLine) {
			b.WriteString(text[copied:at] + " " + s.connection)
			copied = at
		}
	}
	return b.String() + text[copied:]
}
