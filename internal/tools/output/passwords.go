package output

import (
	"errors"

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

const seeReferences = `see "If a reference is not replaced" in docs/configuration.md`

// CheckPasswordsToWrite is the check of the first container.
func CheckPasswordsToWrite(c *config.Config) error {
	return checkPasswords(c, c.IsNeverReplaced,
		"if the password is $(NAME) in a pod, give that variable to the container that runs this command, and list it "+
			"above the setting\n"+
			"if the password is ${env:NAME}, declare the config provider env, and give the variable to Kafka's container\n"+
			"neither Kubernetes nor Kafka replaces ${NAME}: "+seeReferences)
}

// CheckWrittenPasswords is the check of Kafka's container.
func CheckWrittenPasswords(c *config.Config) error {
	return checkPasswords(c, c.IsPlaceholderForKafka,
		"give Kafka's container the variable or the file that the reference names, even if the container that runs "+
			"--write-config has it\n"+
			"if Kafka's container has it already, "+seeReferences)
}

func checkPasswords(c *config.Config, isPlaceholder security.IsPlaceholder, fix string) error {
	var errs []error
	for _, l := range c.Listeners {
		errs = append(errs, security.CheckPlainUsers(c.Protocols[l.Name], c.Security(l.Name), isPlaceholder, fix))
	}
	return c.Conceal(errors.Join(errs...))
}
