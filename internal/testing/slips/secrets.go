package slips

import (
	"slices"
	"strings"
	"testing"

	"kstorage/internal/config"
	"kstorage/internal/testing/tier"
)

const secret = "s3same"

// secretSlips has the ways to pass a setting, with | between the words. CALL is a correct call, and COMMAND is
// that call without its action or other operands. KEY is the setting, and VALUE the secret. DASHED and UPPER are the
// setting in the spellings of an option and of a variable.
var secretSlips = []string{
	"CALL|--override|KEY=VALUE",

	// The option is missing, misspelt, or that of another tool.
	"CALL|KEY=VALUE",
	"KEY=VALUE|CALL",
	"CALL|--|KEY=VALUE",
	"CALL|override|KEY=VALUE",
	"CALL|--overide=KEY=VALUE",
	"CALL|-DKEY=VALUE",
	"CALL|--DASHED=VALUE",
	"CALL|KAFKA_UPPER=VALUE",
	"CALL|--help=KEY=VALUE",
	"CALL|--config|--override=KEY=VALUE",
	"CALL|@KEY=VALUE",
	"CALL|@arguments",

	// A page or an editor has changed a word.
	"CALL|--override|KEY=-----BEGIN-----\r\nVALUE\r\n-----END-----\r",
	"CALL|-override=KEY=VALUE",
	"CALL|–override=KEY=VALUE",
	"CALL| --override=KEY=VALUE",
	"CALL|--override|“KEY=VALUE”",

	// The words are split or joined in the wrong place.
	"CALL|--override|KEY=Module|required|token=VALUE;",
	"CALL|--override|KEY=a|VALUE.properties",
	"CALL|--override|KEY=a|--VALUE",
	"CALL|--override|KEY|VALUE",
	"COMMAND|--override|KEY=|VALUE",
	"CALL|--override KEY=VALUE",
	"CALL|--override|node.id=1,KEY=VALUE",
	"CALL|node.id=1 KEY = VALUE",

	// The value only looks like a file or a reference.
	"CALL|KEY=VALUE.properties",
	"CALL|KEY=${file:a:b}VALUE",
	"CALL|KEY=${NAME:-VALUE}",
	"CALL|KEY=${NAME:VALUE}",
	"CALL|KEY=${env:NAME:-VALUE}",
}

// pluginSlips is like secretSlips, for the setting of a plugin. Its name does not show whether it is a secret.
var pluginSlips = []string{
	"CALL|KEY=VALUE",
	"KEY=VALUE|CALL",
	"COMMAND|KEY=VALUE",
	"CALL|--|KEY=VALUE",
	"CALL|override|KEY=VALUE",
	"CALL|--overide=KEY=VALUE",
	"CALL|--overide|KEY=VALUE",
	"CALL|-override=KEY=VALUE",
	"CALL|-DKEY=VALUE",
	"CALL|--KEY=VALUE",
	"CALL|KAFKA_UPPER=VALUE",
	"CALL|--override KEY=VALUE",
	"CALL|--override|log.dirs=data|KEY=VALUE",
	"CALL|--override|KEY=|VALUE",
	"CALL|--override|KEY=a|VALUE",
	"COMMAND|--override|KEY=a|VALUE",
	"CALL|KEY=VALUE.properties",
}

// TestSecrets checks that no command prints the value of a setting of the type password, whatever the slip. Nor does it
// print that of a plugin's setting which has become a stray word.
func (p Program) TestSecrets(t *testing.T) {
	settings := config.PasswordSettings()
	if !slices.Contains(settings, "ssl.keystore.key") {
		t.Fatalf("the settings are %q", settings)
	}
	p.eachCommand(t, func(t *testing.T, c command) {
		slips := slices.Clone(secretSlips)
		for _, f := range c.options {
			slips = append(slips, "CALL|--"+f.Names()[0]+"|KEY=VALUE")
		}
		prefixes := []string{"", "listener.name.controller.oauthbearer.", "rlmm.config."}
		formats := []string{"", "--json|"}
		for _, slip := range pluginSlips {
			for _, format := range formats {
				c.checkSecret(t, format+slip, "rsm.config.s3.secret.access.key")
			}
		}
		for i, setting := range settings {
			writeFile(t, "arguments", setting+"=\n"+secret+"\n")
			for j, slip := range slips {
				// The prefixes take turns. In the quick tier, so do the formats.
				for k := range tier.Count(1, len(formats)) {
					turn := i + j + k
					c.checkSecret(t, formats[turn%len(formats)]+slip, prefixes[turn%len(prefixes)]+setting)
				}
			}
		}
	})
}

func (c command) checkSecret(t *testing.T, slip, key string) {
	isOperand := func(word string) bool { return !strings.HasPrefix(word, "-") }
	withoutOperands := append(c.words[:1:1], slices.DeleteFunc(slices.Clone(c.words[1:]), isOperand)...)
	args := strings.Split(strings.NewReplacer(
		"CALL", strings.Join(c.words, "|"),
		"COMMAND", strings.Join(withoutOperands, "|"),
		"KEY", key,
		"DASHED", strings.ReplaceAll(key, ".", "-"),
		"UPPER", strings.ToUpper(strings.ReplaceAll(key, ".", "_")),
		"VALUE", secret,
	).Replace(slip), "|")
	if output := c.call(args); strings.Contains(strings.ToLower(output), secret) {
		t.Errorf("%q prints the secret:\n%s", args, output)
	}
}
