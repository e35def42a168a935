// Package config reads the server.properties of a node. It accepts and refuses what Apache Kafka 4.4.0 accepts and
// refuses when kafka-storage or the server starts, and it finds the same values.
//
//	server.properties --javaprops--> properties --config providers--> texts --settings--> values --checks--> Config
//
// Package javaprops parses the file; if a key is repeated, its last line counts. Config providers (KIP-297, KIP-421)
// replace ${NAME:KEY} and ${NAME:PATH:KEY} by environment variables, by properties of other files and by the contents
// of files. The table in settings.go has each setting that Kafka defines, with its type, its default, the values that
// are allowed, and what `kstorage start` does with it. Keys that Kafka does not define are accepted. Finally the
// settings are checked against each other: ids, roles, listeners, quorum, directories and limits.
//
// While the cluster runs, the metadata has configurations too (KIP-226): of topics, groups and client metrics
// subscriptions, whose keys are in dynamickeys.go, and of servers. Node puts them on top of the file, and checks
// them like Kafka's controllers.
//
// The whole file is checked, so a node that could be formatted can also be started. The exception is a lenient Input,
// for the commands that run beside a server of any release: see lenient.go.
//
// The differences from Kafka are marked with "Unlike Kafka" in the code:
//   - An empty metadata.log.dir is refused, and so is one directory in two spellings.
//   - Java classes cannot be looked up, so every well-formed class name is accepted.
//   - Only Kafka's own three config providers exist. References to others are refused in settings that this program
//     honours, and not replaced in the rest.
//   - The allow list of environment variables is an RE2 regular expression, and what only Java supports is refused.
//
// Kafka stops at the first problem. This package reports all of them, each with its line, its value and a way out. It
// never shows the values of passwords and of unknown keys.
package config
