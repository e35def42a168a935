package election

import (
	"slices"
	"strings"

	"kstorage/internal/base/hostport"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
)

// ClientFile stands for the file with a client's TLS and SASL settings, in a command that is printed.
const ClientFile = "CLIENT.properties"

// printedDir is where a printed command lets status write its files.
const printedDir = "elections"

// printedAddresses is how many brokers a printed command names. One that runs is enough.
const printedAddresses = 3

// StatusCommand returns the command that makes a Plan. connection has the options that name the cluster.
func StatusCommand(connection, dir string, lost Lost) string {
	command := "kstorage status " + connection + " --partitions --plan-elections " + problem.ShellWord(dir)
	if list := lost.String(); list != "" {
		command += " --lost-disks " + problem.ShellWord(list)
	}
	return command
}

// PlanCommand is StatusCommand for a tool that knows the metadata. The command asks brokers, because the credentials
// for the controllers need not work there. It names those that are most likely to run, at the listener if they have it.
func PlanCommand(image *metadata.Image, listener string, lost Lost) string {
	var likely, others []metadata.Endpoint
	for _, b := range image.Brokers() {
		if !b.StoresTopics() || len(b.Endpoints) == 0 {
			continue
		}
		endpoint, found := b.Endpoint(listener)
		if !found {
			endpoint = b.Endpoints[0]
		}
		if b.Fenced || slices.Contains(lost.brokers, b.ID) {
			others = append(others, endpoint)
		} else {
			likely = append(likely, endpoint)
		}
	}
	if len(likely) == 0 {
		likely = others
	}
	return StatusCommand(connectionTo(likely[:min(len(likely), printedAddresses)]), printedDir, lost)
}

func connectionTo(endpoints []metadata.Endpoint) string {
	if len(endpoints) == 0 {
		return "--bootstrap-server HOST:PORT"
	}
	const plaintext = 0
	var addresses []string
	for _, e := range endpoints {
		if e.SecurityProtocol == endpoints[0].SecurityProtocol {
			addresses = append(addresses, hostport.Join(e.Host, e.Port))
		}
	}
	connection := "--bootstrap-server " + problem.ShellWord(strings.Join(addresses, ","))
	if endpoints[0].SecurityProtocol != plaintext {
		connection += " --command-config " + ClientFile
	}
	return connection
}
