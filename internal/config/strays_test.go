package config

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/base/problem"
	"kstorage/internal/testing/shipped"
)

// strayFiles adds spellings to healthyFiles in which a part of an entry looks like a whole one.
func strayFiles() map[string]lines {
	files := healthyFiles()
	if testing.Short() {
		maps.DeleteFunc(files, func(name string, _ lines) bool { return !strings.HasPrefix(name, "shipped") })
	}
	files["IPv6"] = linesOf(shipped.Server.With("listeners=PLAINTEXT://[2001:db8:1:2::3]:9092,CONTROLLER://[::1]:9093",
		"controller.quorum.bootstrap.servers=[2001:db8:1:2::3]:9093,[2001:db8:1:2::4]:9093"))
	files["names like other values"] = linesOf(shipped.StaticServer.With(
		"listeners=PLAIN://broker:9092,SCRAM-9094://:9094,controller://controller:9093",
		"advertised.listeners=PLAIN://broker:9092,SCRAM-9094://broker:9094", "inter.broker.listener.name=PLAIN",
		"listener.security.protocol.map=PLAIN:PLAINTEXT,SCRAM-9094:SASL_SSL,CONTROLLER:SSL",
		"controller.quorum.voters=1@controller:9093,2@10.0.0.2:9093", "early.start.listeners=CONTROLLER,PLAIN"))
	return files
}

// replaced returns value with each match of a pattern in turn replaced by each text. $0 is the match.
func replaced(value, pattern string, texts ...string) (values []string) {
	for _, at := range regexp.MustCompile(pattern).FindAllStringIndex(value, -1) {
		for _, text := range texts {
			values = append(values, value[:at[0]]+strings.ReplaceAll(text, "$0", value[at[0]:at[1]])+value[at[1]:])
		}
	}
	return values
}

// mistyped returns value with each slip in one separator, and with each placeholder in one host or port. A comma is not
// replaced by #, because that is also how the rest of a line is commented out.
func mistyped(value string) []string {
	typos := []string{"", " ", ";", ".", `"`, "'", " $0", "$0 ", ";$0", "$0$0"}
	placeholders := []string{"#X#", "$0#ID#", "#ID#$0", "##X##", "#{X}", "#{X}#", "$0#{ID}#", "#<x.y>#", "${X}", "$X",
		"{{ x }}", "<your x>", "%X%", "@X@"}
	return slices.Concat(
		replaced(value, `:`, append(typos, "#", ",")...),
		replaced(value, `://`, append(typos, "#", ",", ":/", ":#/")...),
		replaced(value, `@`, append(typos, "#", ",", ":")...),
		replaced(value, `,`, append(typos, ":", "; ", "\t")...),
		replaced(value, `[\w.]+`, placeholders...),
		replaced(value, `://:`, "://#HOST#:", "://#{HOST}#:", "://#HOST:"),
	)
}

// strayEdit is what a fix asks for in one setting.
type strayEdit struct{ stray, key string }

func (e strayEdit) apply(value string) string {
	switch e.stray {
	case "comment": // an entry, or the rest of the line
		value = regexp.MustCompile(`(^|,)\s*#+\w[^\s,]*,`).ReplaceAllString(value, "$1")
		value, _, _ = strings.Cut(value, "#")
		return strings.TrimRight(value, " \t,;")
	case "quotes":
		return strings.Trim(value, `"'`)
	case "semicolon":
		return strings.TrimSuffix(value, ";")
	}
	return regexp.MustCompile(`[\s;]+`).ReplaceAllString(value, ",")
}

var namesStray = regexp.MustCompile(`remove the (comment|quotes|semicolon) from (?:the end of )?(\S+)|` +
	`separate the (?:entries of (\S+) .*|addresses) with commas`)

// strayEdits returns the guesses in all advice for a file with a slip in key: for Kafka 4.4, and for any release.
func strayEdits(f lines, key string) (edits []strayEdit) {
	for _, lenient := range []bool{false, true} {
		var advice []string
		c, err := Parse(Input{File: "F", Content: []byte(f.String()), Lenient: lenient}, noEnv)
		if err == nil {
			advice, err = c.Warnings, c.CheckControllerLists()
		}
		for _, e := range problem.All(err) {
			advice = append(advice, e.(*problem.Problem).Fix)
		}
		for _, m := range namesStray.FindAllStringSubmatch(strings.Join(advice, "\n"), -1) {
			edits = append(edits, strayEdit{cmp.Or(m[1], "commas"), cmp.Or(m[2], m[3], key)})
		}
	}
	return edits
}

func TestGuessedEditGivesTheHealthyFile(t *testing.T) {
	slips, guesses := 0, map[string]int{}
	for name, healthy := range strayFiles() {
		if _, err := parse("F", []byte(healthy.String()), noEnv); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for key, value := range healthy {
			for _, wrong := range mistyped(value) {
				slips++
				for _, e := range strayEdits(healthy.with(key, wrong), key) {
					guesses[e.stray]++
					if e.key != key || e.apply(wrong) != value {
						t.Errorf("%s: for %s=%s, a fix names the %s of %s", name, key, wrong, e.stray, e.key)
					}
				}
			}
		}
	}
	t.Logf("%d slips got the guesses %v", slips, guesses)
	if guesses["commas"] == 0 {
		t.Error("no fix asks for commas")
	}
}

// Without this guess, the fix would give the listener #OLD a protocol, and Kafka would serve its port.
func TestCommentIsNamed(t *testing.T) {
	oldEntries := map[string]string{
		"listeners": "OLD://:9099", "advertised.listeners": "OLD://old:9099", protocolsKey: "OLD:TLS",
		votersKey: "9@old:9093", serversKey: "old:9093", controllerNamesKey: "OLD", "early.start.listeners": "OLD",
		"process.roles": "old", brokerNameKey: "OLD", brokerProtocolKey: "SSL",
	}
	for name, healthy := range strayFiles() {
		for key, old := range oldEntries {
			value := healthy[key]
			if value == "" {
				continue
			}
			values := []string{"#" + old + "," + value}
			for _, comment := range []string{",#%s", ", #%s", ",##%s", ",# %s", " #%s", "#%s", "#,%s", " #,%s", ";#%s",
				" # was %s", "\t#TODO# was %s", " ###note### %s", ",#%s,#%[1]s"} {
				values = append(values, value+fmt.Sprintf(comment, old))
			}
			for _, wrong := range append(values, replaced(value, ",", ",#"+old+",")...) {
				if _, err := parse("F", []byte(healthy.with(key, wrong).String()), noEnv); err == nil {
					continue // a broker without a map accepts any name for a controller listener
				}
				edits := strayEdits(healthy.with(key, wrong), key)
				isOther := func(e strayEdit) bool { return e != strayEdit{"comment", key} || e.apply(wrong) != value }
				if edits == nil || slices.ContainsFunc(edits, isOther) {
					t.Errorf("%s: for %s=%s, the fixes name %v", name, key, wrong, edits)
				}
			}
		}
	}
}

func TestMistypedEntryGetsItsForm(t *testing.T) {
	const listener, entry = "write NAME://HOST:PORT, for example ", "write NAME:PROTOCOL,NAME:PROTOCOL"
	for line, want := range map[string]string{
		"listeners=PLAINTEXT;//:9092":                          listener,
		"listeners=PLAINTEXT ://:9092":                         listener,
		"listeners=PLAINTEXT kafka:9092":                       listener,
		"listeners=PLAINTEXT://:9092.SSL://:9094":              listener,
		"listeners=PLAINTEXT://:9092,#off#OLD://:9099":         listener,
		"listeners=#NAME#://:9092":                             listener,
		"listeners=PLAINTEXT://#HOST#:9092":                    listener,
		"advertised.listeners=PLAINTEXT://kafka:909#ID#":       listener,
		protocolsKey + "=PLAINTEXT:SSL,CONTROLLER;PLAINTEXT":   entry,
		protocolsKey + "=PLAINTEXT:SSL,CONTROLLER PLAINTEXT":   entry,
		protocolsKey + "=PLAINTEXT:SSL,CONTROLLER#PLAINTEXT":   entry,
		"controller.quorum.voters=3@kafka3:9093,1#kafka:9093":  "write ID@HOST:PORT,",
		"controller.quorum.bootstrap.servers=#CONTROLLER#:909": "write HOST:PORT,",
	} {
		if got := fixesOf(t, shipped.Broker.With(line)); len(got) != 1 || !strings.HasPrefix(got[0], want) {
			t.Errorf("%s: the fixes are %q, want %q", line, got, want)
		}
	}
}

func TestFixForLostAddress(t *testing.T) {
	for line, want := range map[string]string{
		serversKey + "=a:9093 b:9093":  "separate the addresses with commas",
		serversKey + "=a:9093 #b:9093": "remove the comment from " + serversKey,
		serversKey + "=a:9093|b:9093":  "write HOST:PORT,HOST:PORT",
		votersKey + "=1@#HOST#:9093":   "write ID@HOST:PORT,ID@HOST:PORT",
	} {
		c, err := Parse(Input{File: "F", Content: []byte(shipped.Broker.With(line).String()), Lenient: true}, noEnv)
		if err != nil {
			t.Fatal(err)
		}
		if fix := problems(t, c.CheckControllerLists())[0].Fix; !strings.HasPrefix(fix, want) {
			t.Errorf("%s: the fix is %q, want %q", line, fix, want)
		}
	}
}
