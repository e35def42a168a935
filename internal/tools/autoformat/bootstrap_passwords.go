package autoformat

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/kraft/scram"
)

// checkPasswords returns why a controller must not create a cluster with these arguments of --add-scram, or nil. The
// text of a variable would log in, and a corrected option has no effect once the cluster exists.
//
// The check is only for a new cluster. Any other node ignores the option, and its script may pass it at each start.
//
// Unlike Kafka, which stores any password.
func checkPasswords(conf *config.Config, arguments []string) *problem.Problem {
	var users []string
	for _, text := range arguments {
		argument, err := scram.Parse(text) // package format reports the error
		user := strconv.Quote(argument.Name)
		if err == nil && argument.HasPassword(conf.IsPlaceholderArgument) && !slices.Contains(users, user) {
			users = append(users, user)
		}
	}
	if users == nil {
		return nil
	}
	return &problem.Problem{
		What: "cannot create the cluster, because a password is an unexpanded variable, and anyone " +
			"could log in with that text",
		Where: fmt.Sprintf("a variable was not replaced in the %s %s of --add-scram",
			problem.ForCount(users, "password of user", "passwords of users"), strings.Join(users, ", ")),
		Fix: problem.Lines(
			"in a shell, put the value of --add-scram in double quotes, because variables are not expanded in single quotes",
			"in a pod, write $(NAME), and define that variable in the container's env",
			"config providers do not apply to this option; if that text is meant as the password, choose another one",
		),
	}
}
