package output

import (
	"errors"

	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/security"
)

// If a reference such as $(PW) is not replaced, Kafka takes its text for the password of a PLAIN user, and any client
// can guess that. Our container examples run format twice before Kafka starts, and each run refuses what it can know:
//
//   - The first container runs --write-config. It may lack the secrets on purpose, so it refuses only a reference that
//     Kafka could not replace with any variables or files.
//   - Kafka's container runs --auto on the written file. It has the server's variables and files, so it refuses each
//     reference that is left.

// CheckPasswordsToWrite is the check of the first container.
func CheckPasswordsToWrite(c *config.Config) error {
	return checkPasswords(c, c.IsNeverReplaced,
		"if the password is $(NAME) in a pod, give that variable to the container that runs this command, and list it "+
			"above the setting\n"+
			"if the password is ${env:NAME}, declare the config provider env, and give the variable to Kafka's container\n"+
			`neither Kubernetes nor Kafka replaces ${NAME}: see "If a reference is not replaced" in docs/configuration.md`)
}

// CheckWrittenPasswords is the check of Kafka's container.
func CheckWrittenPasswords(c *config.Config) error {
	return checkPasswords(c, c.IsPlaceholderForKafka, problem.FixUnreplaced("Kafka's container"))
}

func checkPasswords(c *config.Config, isPlaceholder security.IsPlaceholder, fix string) error {
	var errs []error
	for _, l := range c.Listeners {
		errs = append(errs, security.CheckPlainUsers(c.Protocols[l.Name], c.Security(l.Name), isPlaceholder, fix))
	}
	return c.Conceal(errors.Join(errs...))
}
