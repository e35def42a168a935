package repo

import (
	"fmt"
	"iter"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// banned lists words and phrases in lower case, each with the term to use instead. Words that also have a proper use,
// such as "found", "display" and "who", are left to review.
var banned = []struct{ words, instead string }{
	{"answer, answers, answered, answering, unanswered", "response or respond"},
	{"folder, folders, subfolder, subfolders", "directory"},
	{"login, logins", "authentication or SASL"},
	{"rights", "permissions or ACLs"},
	{"founding", "bootstrap"},
	{"founder, founders", "initial voter"},
	{"stranger, strangers", "unauthenticated client"},
	{"rescue, worst night", "disaster recovery"},
	{"authority, authorities", "CA"},
	{"damage, damages, damaged, undamaged", "corruption or corrupt"},
	{"tell, tells, telling, told", "log, report or distinguish"},
	{"patience", "timeout"},
	{"chore, chores", "periodic task"},
	{"dice", "random source"},
	{"nobody, somebody", "the name of the actor"},
	{"fixed quorum", "static quorum"},
	{"most of the voters", "a majority"},
	{"broker of apache kafka, brokers of apache kafka", "Kafka broker"},
	{"nolint", "a plain comment, because vet and staticcheck do not read this directive"},
}

// exceptions are the names that we cannot choose. Each allows the words within a match of its pattern, in the files
// whose path starts with its prefix.
var exceptions = []struct {
	prefix  string
	pattern *regexp.Regexp
}{
	// The names of JAAS, and Kafka's settings and classes for it.
	{"", regexp.MustCompile(`(?i)login ?module`)},
	{"", regexp.MustCompile(`(sasl|security\.auth)\\?\.login\b|DefaultLogin\b|LoginManager|LoginCallbackHandler`)},
	{"", regexp.MustCompile(`unsecuredLogin|KerberosLogin\b|RefreshingLogin\b|module\.login\(`)},
	// The names and the error of crypto/x509.
	{"", regexp.MustCompile(`AuthorityKeyId|UnknownAuthorityError|unknown authority`)},
	// The argument and the files of examples/secured/certificates.sh. Users have CAs under these names.
	{"", regexp.MustCompile(`authority\.(pem|key)|"(user )?authority"|certificates\.sh authority|none of authority`)},
	{"examples/secured/certificates.sh", regexp.MustCompile(`authority`)},
	// A released JSON key.
	{"", regexp.MustCompile("[\"`.]damaged[\"`]")},
	// A line kind, a user and a certificate's subject in recorded data.
	{"internal/testing/oracle/", regexp.MustCompile(`= "(answer|stranger)"`)},
	{"internal/security/testdata/make.sh", regexp.MustCompile(`CN=test authority`)},
	// SCRAM's escape of "=", which is no word.
	{"internal/security/", regexp.MustCompile(`=3Dice`)},
	// The changelog quotes messages that have changed.
	{"CHANGELOG.md", regexp.MustCompile(`"[^"]*" to "`)},
}

// TestVocabulary refuses everyday words that stand for a technical term, in the names and texts of files.
func TestVocabulary(t *testing.T) {
	for _, path := range allFiles(t) {
		for _, f := range findBanned(path, path) {
			t.Errorf("%s: the path has %q; use %s", path, f.word, f.instead)
		}
		if isOurText(path) {
			for _, f := range findBanned(path, readFile(t, path)) {
				t.Errorf("%s:%d: %q: use %s", path, f.line, f.word, f.instead)
			}
		}
	}
}

// isOurText reports whether we choose the words of a file. In testdata, that holds only for programs, scripts and
// pages: the other files are recorded.
func isOurText(path string) bool {
	switch ext := filepath.Ext(path); {
	case path == "LICENSE", path == "internal/testing/repo/words_test.go", ext == ".sum", ext == ".png":
		return false
	case ext == ".txtar":
		return !strings.HasPrefix(path, "testdata/golden/")
	case strings.Contains(path, "testdata/"):
		return slices.Contains([]string{".go", ".java", ".sh", ".md"}, ext)
	}
	return true
}

// finding is a use of a banned word or phrase.
type finding struct {
	line          int
	word, instead string
}

// phrase is one or more banned words.
type phrase struct {
	words   []string
	instead string
}

// phrases has the entries of banned by their first word.
var phrases = func() map[string][]phrase {
	all := map[string][]phrase{}
	for _, b := range banned {
		for text := range strings.SplitSeq(b.words, ", ") {
			words := strings.Fields(text)
			all[words[0]] = append(all[words[0]], phrase{words, b.instead})
		}
	}
	return all
}()

// findBanned returns the banned words in a text of the file path.
func findBanned(path, text string) (found []finding) {
	for at, word := range words(text) {
		for _, p := range phrases[strings.ToLower(word)] {
			if p.begins(text[at:]) && !excepted(path, text, at) {
				found = append(found, finding{1 + strings.Count(text[:at], "\n"), strings.Join(p.words, " "), p.instead})
			}
		}
	}
	return found
}

// begins reports whether text begins with the phrase. The phrase may span lines of a comment, but not punctuation.
func (p phrase) begins(text string) bool {
	rest := p.words
	for at, word := range words(text) {
		if !strings.EqualFold(word, rest[0]) {
			return false
		}
		if rest = rest[1:]; len(rest) == 0 {
			return !strings.ContainsAny(text[:at], ".,:;()")
		}
	}
	return false
}

// excepted reports whether an exception covers the word at an offset of text.
func excepted(path, text string, at int) bool {
	start := strings.LastIndexByte(text[:at], '\n') + 1
	line, _, _ := strings.Cut(text[start:], "\n")
	for _, e := range exceptions {
		covers := func(match []int) bool { return match[0] <= at-start && at-start < match[1] }
		if strings.HasPrefix(path, e.prefix) && slices.ContainsFunc(e.pattern.FindAllStringIndex(line, -1), covers) {
			return true
		}
	}
	return false
}

// words yields each run of ASCII letters with its offset. It splits camelCase, and skips escapes such as \n. A regular
// expression would take seconds for the repository.
func words(text string) iter.Seq2[int, string] {
	lower := func(i int) bool { return i < len(text) && 'a' <= text[i] && text[i] <= 'z' }
	upper := func(i int) bool { return i < len(text) && 'A' <= text[i] && text[i] <= 'Z' }
	return func(yield func(int, string) bool) {
		for i := 0; i < len(text); {
			start := i
			i++
			switch {
			case text[start] == '\\':
				i++
				continue
			case upper(start) && !lower(i):
				for upper(i) && !lower(i+1) { // the last capital of TLSConfig begins the next word
					i++
				}
			case upper(start), lower(start):
				for lower(i) {
					i++
				}
			default:
				continue
			}
			if !yield(start, text[start:i]) {
				return
			}
		}
	}
}

func TestFindBanned(t *testing.T) {
	for _, test := range []struct{ path, text, want string }{
		{"a.go", "// The answer.\n\n// Nobody is told.", "1 answer, 3 nobody, 3 told"},
		{"a.go", "logFolder TLSLogin ACLsTold", "1 folder, 1 login, 1 told"},
		{"a.go", "FOLDER want_answered dice2", "1 folder, 1 answered, 1 dice"},
		{"a.go", `"first\nfolder", "\told"`, "1 folder"},
		{"a.go", "f() //nolint:errcheck", "1 nolint"},
		{"a.go", "indices copyrights bootOlder logInterval nologin found", ""},
		{"a.go", "// if most of\n// the voters\nTestWorstNight", "1 most of the voters, 3 worst night"},
		{"a.md", "A broker of Apache Kafka. It is fixed. Quorum is most of the", "1 broker of apache kafka"},
		{"a.md", `PlainLoginModule sasl.login.class x509.UnknownAuthorityError authority.pem json:"damaged"`, ""},
		{"a.md", "x\nThe login needs a ScramLoginModule, and authority.pem an authority.", "2 login, 2 authority"},
		{"CHANGELOG.md", `"login refused" to "authentication failed"`, ""},
		{"README.md", `"login refused" to "authentication failed"`, "1 login"},
		{"a.go", `ends with \`, ""},
	} {
		var got []string
		for _, f := range findBanned(test.path, test.text) {
			got = append(got, fmt.Sprint(f.line, " ", f.word))
		}
		if got := strings.Join(got, ", "); got != test.want {
			t.Errorf("%s, %q: found %q, want %q", test.path, test.text, got, test.want)
		}
	}
}

func TestIsOurText(t *testing.T) {
	for path, want := range map[string]bool{
		"internal/kraft/raft/core.go": true, "docs/design.md": true, "examples/compose.yaml": true, ".ci/run": true,
		"testdata/script/a.txtar": true, "internal/kraft/raft/testdata/a.txtar": true, "testdata/golden/DIFFERENCES.md": true,
		"LICENSE": false, "testdata/golden/storage/a.txtar": false, "testdata/released/0.1.0/names.txt": false,
	} {
		if got := isOurText(path); got != want {
			t.Errorf("%s: %v, want %v", path, got, want)
		}
	}
}
