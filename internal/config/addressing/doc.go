// Package addressing knows at which address a Kafka node reaches a controller, and so which addresses cannot work. It
// is pure: it resolves no names and opens no connections. docs/design.md has Kafka's rules, under "Which address a node
// uses".
//
// All addresses are host:port. The package uses these terms:
//
//	entry       an address in controller.quorum.voters
//	list        controller.quorum.bootstrap.servers
//	advertised  the address of a controller's first controller listener, as the controller announces it
//
// Most operators begin with a file that Kafka ships, whose list and advertised address are localhost:9093.
package addressing
