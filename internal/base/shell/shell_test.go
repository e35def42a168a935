package shell

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

var awkward = []string{
	" ", "'", `"`, `\`, "$", "$(touch marker)", "`touch marker`", "*", "?", "[::1]:9093", "{a,b}", "~", "=", "!", "#", ";",
	"&", "|", ">", "%s", "-", "@", "\n", "\r", "\t", "\x1b", "\xfc", "\u00a0", "\u202e", "zürich", "ls", "7",
}

var awkwardWord = rapid.Map(rapid.SliceOfN(rapid.SampledFrom(awkward), 0, 4), func(parts []string) string {
	return strings.Join(parts, "")
})

// Like the real ssh, this one joins the arguments after the host, and passes them to a shell.
const ssh = `ssh() { shift; eval "$*"; }; `

func TestShellsReadTheSameWords(t *testing.T) {
	for _, name := range []string{"sh", "bash", "zsh"} {
		t.Run(name, func(t *testing.T) {
			if _, err := exec.LookPath(name); err != nil {
				if os.Getenv("CI") == "true" {
					t.Fatal(err) // .ci/run provides it
				}
				t.Skipf("install %s to run this test", name)
			}
			dir := t.TempDir()
			rapid.Check(t, func(t *rapid.T) {
				words := rapid.SliceOfN(awkwardWord, 1, 8).Draw(t, "words")
				if name == "sh" { // see quoteBytes
					for i, word := range words {
						words[i] = strings.TrimRight(word, "\n")
					}
				}
				command := Program("printf", `%s\000`).With(words...)
				if rapid.Bool().Draw(t, "over ssh") {
					command = command.OverSSH("host")
				}
				if strings.ContainsFunc(command.String(), isInvisible) {
					t.Fatalf("%q cannot be copied from a terminal", command)
				}
				pasted := exec.Command(name, "-c", ssh+command.String())
				pasted.Dir = dir
				out, err := pasted.CombinedOutput()
				got := strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
				if err != nil || !slices.Equal(got, words) {
					t.Fatalf("%v has the arguments %q: %v", command, got, err)
				}
			})
		})
	}
}

func TestCommands(t *testing.T) {
	cluster := Target{"--bootstrap-server", "[::1]:9092"}
	format := Kstorage("format")
	for want, command := range map[string]Command{
		"kstorage status --bootstrap-server '[::1]:9092' --wait": cluster.Kstorage("status", "--wait"),
		"kfeatures --bootstrap-server '[::1]:9092' plan":         cluster.Kfeatures("plan"),
		"kstorage format --cluster-id zürich":                    format.WithOption("--cluster-id", "zürich"),
		"kstorage format --cluster-id=-x":                        format.WithOption("--cluster-id", "-x"),
		"kstorage format --cluster-id=@x":                        format.WithOption("--cluster-id", "@x"),
		"kstorage recover --from -":                              Kstorage("recover").WithOption("--from", "-"),
		"rm ./-rf '=ls'":                                         Program("rm", Path("-rf"), Path("=ls")),
		"ssh -- -oOption true":                                   Program("true").OverSSH("-oOption"),
	} {
		if got := command.String(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestNames(t *testing.T) {
	for calledAs, want := range map[string]string{
		"kstorage":                 "kstorage elect kstorage quorum kfeatures",
		"kfeatures-0.7":            "kstorage elect kstorage quorum kfeatures",
		"kafka-storage":            "kafka-storage elect kafka-storage quorum kafka-features",
		"kafka-features.sh":        "kafka-storage.sh elect kafka-storage.sh quorum kafka-features.sh",
		"kafka-metadata-quorum.sh": "kafka-storage.sh elect kafka-metadata-quorum.sh kafka-features.sh",
	} {
		n := names{calledAs}
		words := slices.Concat(n.kstorage("elect"), n.kstorage("quorum"), []string{n.of(kfeatures)})
		if got := strings.Join(words, " "); got != want {
			t.Errorf("called as %s: got %s, want %s", calledAs, got, want)
		}
	}
}
