package format

import (
	"os"

	"kstorage/internal/config"
)

// Input has the settings of a node. Variables override the file, and overrides take precedence over both.
type Input struct {
	File      string   // the path of server.properties, for messages; "" if there is none
	Content   []byte   // of the file
	Variables []string // NAME=VALUE; the KAFKA_* ones are settings, as in Kafka's container image
	Overrides []string // key=value, as for Kafka's server
	// Lenient accepts the file of a server of any supported release. Only the settings that describe the node, such as
	// its directories and its quorum, must be usable. What Kafka 4.4 refuses in other settings causes a warning.
	Lenient bool
}

// ParseOptions is like ReadOptions, for a node whose settings are not all in a file.
func ParseOptions(in Input) (Options, error) {
	return optionsOf(config.Parse(config.Input(in), os.LookupEnv))
}
