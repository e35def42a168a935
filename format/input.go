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
}

// ParseOptions is like ReadOptions, for a node whose settings are not all in a file.
func ParseOptions(in Input) (Options, error) {
	return optionsOf(config.Parse(config.Input(in), os.LookupEnv))
}
