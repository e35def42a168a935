package security

import (
	"errors"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/base/problem"
)

func TestJAAS(t *testing.T) {
	const m = "org.apache.kafka.common.security.plain.PlainLoginModule"
	for reason, test := range map[string]struct {
		text string
		want map[string]string
		err  string
	}{
		"the form of the documentation": {m + ` required username="alice" password="alice-secret";`,
			map[string]string{"username": "alice", "password": "alice-secret"}, ""},
		"blanks anywhere": {" " + m + "\n\trequired\n  username = \"alice\" \n password=\t'p' ; ",
			map[string]string{"username": "alice", "password": "p"}, ""},
		"no blank where none is needed": {m + ` required a="1"b="2";`, map[string]string{"a": "1", "b": "2"}, ""},
		"words": {m + ` Required username=alice password=p-1_$;`,
			map[string]string{"username": "alice", "password": "p-1_$"}, ""},
		"signs in a quoted text": {m + ` optional p="a;b=c 'd' // e /* f */";`,
			map[string]string{"p": "a;b=c 'd' // e /* f */"}, ""},
		"escapes":           {m + ` requisite p="\"\\\n\101\x\12";`, map[string]string{"p": "\"\\\nAx\n"}, ""},
		"an empty text":     {m + ` sufficient p="";`, map[string]string{"p": ""}, ""},
		"comments":          {"/* a */ " + m + " // b\n required /* ; */ p='1';// c", map[string]string{"p": "1"}, ""},
		"no options":        {m + " required;", map[string]string{}, ""},
		"nothing":           {"", nil, "begin with a LoginModule"},
		"no flag":           {m + ` username="geheim";`, nil, "must follow the LoginModule"},
		"no semicolon":      {m + ` required password="geheim"`, nil, "the semicolon at the end is missing"},
		"no quotation mark": {m + ` required password="geheim;`, nil, "a quotation mark is missing"},
		"no value":          {m + ` required password=;`, nil, "has no value"},
		"no equals sign":    {m + ` required password "geheim";`, nil, "name=value"},
		"no name":           {m + ` required ="geheim";`, nil, "name=value"},
		"two":               {m + ` required;` + m + ` required p="geheim";`, nil, "more than one LoginModule"},
		"a line that ends":  {m + " required p=\"geheim\n\";", nil, "must end on its line"},
	} {
		e, err := parseJAAS(test.text)
		if test.err != "" {
			if err == nil || !strings.Contains(err.Error(), test.err) || strings.Contains(err.Error(), "geheim") {
				t.Errorf("%s: error %v, expected %s", reason, err, test.err)
			}
			continue
		}
		if err != nil || e.Name != m || !maps.Equal(e.Options, test.want) {
			t.Errorf("%s: %+v, %v", reason, e, err)
		}
	}
}

func TestJAASReportsOnlyItsFirstMistake(t *testing.T) {
	_, err := parseJAAS(`"org.example.Module required;`)
	if want := "a quotation mark is missing"; err == nil || err.Error() != want {
		t.Errorf("got %q, want %q", err, want)
	}
}

// What Kafka accepts has the same meaning here.
func TestJAASOfKafka(t *testing.T) {
	for _, row := range recorded(t, "jaas.txt") {
		if row[1] == "-" {
			continue
		}
		want := loginModule{row[1], map[string]string{}}
		for pair := range slices.Chunk(row[2:], 2) {
			want.Options[pair[0]] = pair[1]
		}
		if got, err := parseJAAS(row[0]); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %q, %v; Kafka has %q", row[0], got, err, want)
		}
	}
}

func FuzzJAAS(f *testing.F) {
	f.Add("org.apache.kafka.common.security.scram.ScramLoginModule required " +
		"username=\"alice\" password=\"w=o:nd\\\"er land\" ;")
	f.Add(`com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true ` +
		`keyTab="/etc/a.keytab" principal="a/b@EXAMPLE.COM";`)
	f.Add(`org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required ` +
		`clientId="foo" clientSecret="bar" scope="baz";`)
	f.Add(`a.B required username="alice" password='\'x\101';`)
	f.Add("/* // */ a optional // \n x=y ;")
	f.Fuzz(func(_ *testing.T, text string) { parseJAAS(text) })
}

// A line in a server's file replaces its JAAS file, so no advice may lead there while that file may exist.
func TestAdviceKeepsTheJAASFile(t *testing.T) {
	const key = "sasl.mechanism.controller.protocol"
	fixOf := func(mechanismKey string, lines ...string) string {
		c, err := ReadCommandClient("SASL_PLAINTEXT", mechanismKey, properties(t, lines...))
		if err == nil {
			err = errors.Join(c.warnings...)
		}
		p, isProblem := errors.AsType[*problem.Problem](err)
		if !isProblem {
			t.Fatalf("%q: %v", lines, err)
		}
		return p.Fix
	}
	for mechanism, options := range map[string]string{
		"PLAIN":         `username="NAME" password="PASSWORD" user_NAME="PASSWORD";`,
		"SCRAM-SHA-512": `username="NAME" password="PASSWORD";`,
		"GSSAPI":        `principal="NAME@REALM" storeKey=true;`,
	} {
		variable, line, _ := strings.Cut(fixOf(key, key+"="+mechanism, ListenerKey+"=CONTROLLER"), "\n")
		isComplete := strings.HasPrefix(line, "only if it has none, write ") && strings.HasSuffix(line, options)
		if !strings.Contains(variable, "KAFKA_OPTS") || !isComplete {
			t.Errorf("%s on a server:\n%s\n%s", mechanism, variable, line)
		}
	}
	const ofClient = `write sasl.jaas.config=` + kafkaPackage +
		`plain.PlainLoginModule required username="NAME" password="PASSWORD";`
	if fix := fixOf("sasl.mechanism", "sasl.mechanism=PLAIN"); fix != ofClient {
		t.Errorf("on a client: %s", fix)
	}

	t.Chdir(t.TempDir())
	for _, module := range []string{loginModules[gssapi] + " required;", loginModules["PLAIN"] + " required user_a=b;"} {
		if err := os.WriteFile("jaas", []byte("KafkaServer { "+module+" };"), 0o600); err != nil {
			t.Fatal(err)
		}
		fix := fixOf(key, key+"=PLAIN", ListenerKey+"=CONTROLLER", KafkaOptsKey+"=-D"+jaasProperty+"=jaas")
		if !strings.Contains(fix, "section of that file") || strings.Contains(fix, "sasl.jaas.config") {
			t.Errorf("with %s in the file: %s", module, fix)
		}
	}
}
