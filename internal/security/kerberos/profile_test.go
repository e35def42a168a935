package kerberos

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"
)

// parse reads the file krb5.conf among others.
func parse(text string, others fstest.MapFS) (*profile, error) {
	r := profileReader{
		root: newProfile(), seen: map[string]bool{},
		readDir: others.ReadDir,
		readFile: func(path string) ([]byte, error) {
			if path == "krb5.conf" {
				return []byte(text), nil
			}
			return others.ReadFile(path)
		},
	}
	return r.root, r.include("krb5.conf")
}

const distribution = `# Snippets
includedir conf.d
module other:thing

[LibDefaults]
  default_realm = "MAIN.TEST"
  dns_canonicalize_hostname = fallback
  dns_lookup_kdc = No
; another comment
[realms]
  MAIN.TEST = {
    kdc = one.test, two.test:750 # the old one
    auth_to_local_names = {
      kdc = root
    }
    auth_to_local = RULE:[1:$1@$0](.*@MAIN.TEST)s/@.*//
    kdc = ::1
  }
  OTHER.TEST =
  { kdc = [::2]:89
  }
`

var snippets = fstest.MapFS{
	"conf.d/10-first":     {Data: []byte("[libdefaults]\r\ndefault_realm = FIRST.TEST\r\n")},
	"conf.d/loop.conf":    {Data: []byte("include krb5.conf\n[domain_realm]\n.test = MAIN.TEST")},
	"conf.d/a.rpmnew":     {Data: []byte("[broken")},
	"conf.d/.hidden.conf": {Data: []byte("[broken")},
	"conf.d/directory":    {Mode: fs.ModeDir},
	"broken":              {Data: []byte("\n[broken")},
}

func TestProfile(t *testing.T) {
	p, err := parse(distribution, snippets)
	if err != nil {
		t.Fatal(err)
	}
	defaults := p.block("libdefaults")
	for _, test := range []struct{ got, want any }{
		{defaults.list("default_realm"), []string{"FIRST.TEST", "MAIN.TEST"}},
		{defaults.first("default_realm"), "FIRST.TEST"},
		{defaults.flag("dns_canonicalize_hostname", true), true},
		{defaults.flag("dns_lookup_kdc", true), false},
		{p.block("realms").block("MAIN.TEST").list("kdc"), []string{"one.test", "two.test:750", "::1"}},
		{p.block("realms").block("OTHER.TEST").list("kdc"), []string{"[::2]:89"}},
		{p.block("domain_realm").first(".test"), "MAIN.TEST"},
		{p.block("none").block("none").first("none"), ""},
	} {
		if !reflect.DeepEqual(test.got, test.want) {
			t.Errorf("%v, want %v", test.got, test.want)
		}
	}
}

func TestInvalidProfile(t *testing.T) {
	for text, want := range map[string]string{
		"[realms":                   "krb5.conf line 1: a ] is missing",
		"[realms]\nA = {\n[other]":  "krb5.conf line 3: a } is missing",
		"[realms]\nA = {":           "krb5.conf line 2: a } is missing",
		"[realms]\n}":               "krb5.conf line 2: a } closes no block",
		"[realms]\n{":               "krb5.conf line 2: it is not of the form NAME = VALUE",
		"[realms]\nsecret":          "krb5.conf line 2: it is not of the form NAME = VALUE",
		"include broken":            "krb5.conf line 1: broken line 2: a ] is missing",
		"\nincludedir none\n[some]": "krb5.conf line 2: none: " + os.ErrNotExist.Error(),
	} {
		if _, err := parse(text, snippets); err == nil || err.Error() != want {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

func TestLimitsOfProfile(t *testing.T) {
	nested := func(opening string, depth int) string {
		return "[realms]\n" + strings.Repeat(opening, depth) + strings.Repeat("}\n", depth)
	}
	files := fstest.MapFS{"1": {}, "large": {Data: make([]byte, 8<<20)}}
	for i := 2; i <= maxNesting+1; i++ {
		files[fmt.Sprint(i)] = &fstest.MapFile{Data: fmt.Append(nil, "include ", i-1)}
	}
	var mostBlocks strings.Builder
	for i := range maxLines / (2*maxNesting + 1) {
		mostBlocks.WriteString(nested(fmt.Sprint(i, " = {\n"), maxNesting))
	}
	for _, test := range []struct {
		name, text string
		want       error
	}{
		{"the most blocks", mostBlocks.String(), nil},
		{"one block deeper", nested("a = {\n", maxNesting+1), errDeepBlocks},
		{"braces on their own lines", nested("a =\n{\n", maxNesting+1), errDeepBlocks},
		{"the deepest includes", fmt.Sprint("include ", maxNesting), nil},
		{"one include deeper", fmt.Sprint("include ", maxNesting+1), errDeepIncludes},
		{"a million blocks", nested("a={\n", 1<<20), errLargeProfile},
		{"too large together", "include large", errLargeProfile},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := parse(test.text, files)
		runtime.ReadMemStats(&after)
		allocatedMiB := (after.TotalAlloc - before.TotalAlloc) >> 20
		if !errors.Is(err, test.want) || allocatedMiB > 32 {
			t.Errorf("%s: %v with %d MiB, want %v", test.name, err, allocatedMiB, test.want)
		}
	}
}

// FuzzProfile also asks the questions whose loops depend on the file.
func FuzzProfile(f *testing.F) {
	f.Add(distribution)
	f.Add("[capaths]\nA.TEST = {\nB.TEST = C.TEST .\nC.TEST = B.TEST D\nD = C.TEST\n}")
	f.Add("[libdefaults]\npermitted_enctypes = DEFAULT -aes128-cts +rc4\n[domain_realm]\ntest = 'A'")
	f.Fuzz(func(t *testing.T, text string) {
		p, err := parse(text, snippets)
		if err != nil {
			if !strings.HasPrefix(err.Error(), "krb5.conf line ") && !errors.Is(err, errLargeProfile) {
				t.Errorf("an error without its place: %v", err)
			}
			return
		}
		r := &realms{Config: &Config{Resolver: hosts{}}, file: p, defaults: p.block("libdefaults")}
		r.realmOf("node.a.test")
		r.path("A.TEST", "B.TEST")
		if types, err := r.encryptionTypes("default_tgs_enctypes"); (err == nil) != (len(types) > 0) {
			t.Errorf("encryption types %v, %v", types, err)
		}
		if kdcs, err := r.kdcs(t.Context(), "MAIN.TEST"); (err == nil) != (len(kdcs) > 0) {
			t.Errorf("KDCs %v, %v", kdcs, err)
		}
	})
}
