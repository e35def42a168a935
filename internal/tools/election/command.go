package election

import (
	"slices"
	"strings"

	"kstorage/internal/base/hostport"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/metadata"
)

// clientFile stands for the file with a client's TLS and SASL settings, in a command that is printed.
const clientFile = "CLIENT.properties"

// printedAddresses limits the brokers that a printed command names, because its addresses share one timeout.
const printedAddresses = 10

// Command returns the command that makes a Plan. connection has the options that name the cluster.
func Command(connection shell.Target, lost Lost) shell.Command {
	command := connection.Kstorage("elect")
	for _, list := range lost.lists() {
		command = command.WithOption("--lost-disks", list)
	}
	return command
}

// Connection returns the options that name the cluster in a printed command. They name brokers, because the credentials
// for the controllers need not work there. They have each broker's endpoint for listener, or else its first endpoint.
//
// One broker that runs is enough, but the image may be outdated by then. So the command also names fenced brokers, and
// begins with those that are most likely to run. started has the brokers that the operator starts before the command.
func Connection(image *metadata.Image, listener string, lost Lost, started []int32) shell.Target {
	var certain, unfenced, fenced, empty []metadata.Endpoint
	for _, b := range image.Brokers() {
		if !b.StoresTopics() || len(b.Endpoints) == 0 {
			continue
		}
		endpoint, found := b.Endpoint(listener)
		if !found {
			endpoint = b.Endpoints[0]
		}
		switch {
		case slices.Contains(started, b.ID):
			certain = append(certain, endpoint)
		case slices.Contains(lost.brokers, b.ID):
			empty = append(empty, endpoint)
		case b.Fenced:
			fenced = append(fenced, endpoint)
		default:
			unfenced = append(unfenced, endpoint)
		}
	}
	named := slices.Concat(certain, unfenced, fenced)
	if len(named) == 0 { // an empty broker should not run before the elections, so it is the last resort
		named = empty
	}
	return ConnectionTo(named[:min(len(named), printedAddresses)])
}

// ConnectionTo returns the options that name these endpoints of brokers.
func ConnectionTo(endpoints []metadata.Endpoint) shell.Target {
	if len(endpoints) == 0 {
		return shell.Target{"--bootstrap-server", "HOST:PORT"}
	}
	const plaintext = 0
	var addresses []string
	for _, e := range endpoints {
		if e.SecurityProtocol == endpoints[0].SecurityProtocol {
			addresses = append(addresses, hostport.Join(e.Host, e.Port))
		}
	}
	connection := shell.Option("--bootstrap-server", strings.Join(addresses, ","))
	if endpoints[0].SecurityProtocol != plaintext {
		connection = append(connection, "--command-config", clientFile)
	}
	return connection
}
