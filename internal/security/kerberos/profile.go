package kerberos

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/textfile"
)

// profile is a krb5.conf, one of its sections, or a block:
//
//	includedir /etc/krb5.conf.d
//	[realms]
//	    EXAMPLE.COM = {
//	        kdc = kdc1.example.com
//	    }
//
// A name can have several values, and blocks of one name are merged. A nil *profile is empty.
type profile struct {
	values map[string][]string
	blocks map[string]*profile
}

func newProfile() *profile {
	return &profile{values: map[string][]string{}, blocks: map[string]*profile{}}
}

// block returns a section or a block, nil if there is none.
func (p *profile) block(name string) *profile {
	if p == nil {
		return nil
	}
	return p.blocks[name]
}

// first returns the first value of a name, which takes precedence. It is "" if there is none.
func (p *profile) first(name string) string {
	if p == nil || len(p.values[name]) == 0 {
		return ""
	}
	return p.values[name][0]
}

// list returns the words in all values of a name.
func (p *profile) list(name string) (all []string) {
	if p == nil {
		return nil
	}
	for _, value := range p.values[name] {
		all = append(all, words(value)...)
	}
	return all
}

// words splits a value at blanks and commas. Java takes a comment after the value for more words, to no effect.
func words(value string) []string {
	value, _, _ = strings.Cut(value, "#")
	return strings.Fields(strings.ReplaceAll(value, ",", " "))
}

// flag returns a boolean. As in Java, a value such as "fallback" counts as not set.
func (p *profile) flag(name string, unset bool) bool {
	switch strings.ToLower(p.first(name)) {
	case "true", "yes":
		return true
	case "false", "no":
		return false
	}
	return unset
}

// open returns a block, and adds it if it is new.
func (p *profile) open(name string) *profile {
	if p.blocks[name] == nil {
		p.blocks[name] = newProfile()
	}
	return p.blocks[name]
}

// These limits bound the memory for a profile. Real files nest two blocks or includes, and have hundreds of lines.
const (
	maxNesting = 16      // of the blocks in a section, and of includes
	maxLines   = 100_000 // of all files together
)

var (
	errDeepBlocks   = fmt.Errorf("more than %d blocks are nested", maxNesting)
	errDeepIncludes = fmt.Errorf("more than %d includes are nested", maxNesting)
	errLargeProfile = fmt.Errorf("the configuration and its includes have more than %d lines or %d MiB",
		maxLines, textfile.MaxBytes>>20)
)

// profileReader merges a file and those that it includes.
type profileReader struct {
	root *profile
	seen map[string]bool // ends a cycle of includes

	depth            int // how many files are being read
	lines, sizeBytes int // of all files so far

	readFile func(path string) ([]byte, error)
	readDir  func(path string) ([]os.DirEntry, error)
}

// readProfile reads a krb5.conf. Errors have the file and the line, but no text: the path may name a file with secrets.
func readProfile(path string) (*profile, error) {
	r := profileReader{root: newProfile(), seen: map[string]bool{}, readFile: textfile.Read, readDir: os.ReadDir}
	return r.root, r.include(path)
}

func (r *profileReader) include(path string) error {
	if r.seen[path] {
		return nil
	}
	r.seen[path] = true
	if r.depth > maxNesting {
		return errDeepIncludes
	}
	r.depth++
	defer func() { r.depth-- }()
	text, err := r.readFile(path)
	if err != nil {
		return fmt.Errorf("%s: %s", path, disk.Reason(err))
	}
	r.lines += bytes.Count(text, []byte("\n"))
	r.sizeBytes += len(text)
	if r.lines > maxLines || r.sizeBytes > textfile.MaxBytes {
		return fmt.Errorf("%s: %w", path, errLargeProfile)
	}
	var open blockStack
	lines := strings.Split(string(text), "\n")
	for i, line := range lines {
		if err := r.line(&open, strings.TrimSpace(line)); err != nil {
			return fmt.Errorf("%s line %d: %w", path, i+1, err)
		}
	}
	if len(open.blocks) > 1 {
		return fmt.Errorf("%s line %d: %w", path, len(lines), errUnclosed)
	}
	return nil
}

func (r *profileReader) includeDir(dir string) error {
	files, err := r.readDir(dir)
	if err != nil {
		return fmt.Errorf("%s: %s", dir, disk.Reason(err))
	}
	for _, file := range files {
		if file.IsDir() || !isIncluded(file.Name()) {
			continue
		}
		if err := r.include(filepath.Join(dir, file.Name())); err != nil {
			return err
		}
	}
	return nil
}

// isIncluded reports whether includedir reads a file. The rule leaves out the backups of editors and package managers.
func isIncluded(name string) bool {
	if strings.HasSuffix(name, ".conf") {
		return !strings.HasPrefix(name, ".")
	}
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"
	return strings.Trim(name, plain) == ""
}

// line reads a line without blanks at its ends.
func (r *profileReader) line(open *blockStack, line string) error {
	directive, argument, _ := strings.Cut(line, " ")
	switch {
	case line == "", line[0] == '#', line[0] == ';':
		return nil
	case directive == "include":
		return r.include(strings.TrimSpace(argument))
	case directive == "includedir":
		return r.includeDir(strings.TrimSpace(argument))
	case line[0] == '[':
		return open.section(r.root, line)
	case open.blocks == nil: // Java skips other directives, such as module
		return nil
	}
	return open.relation(line)
}

var errUnclosed = errors.New("a } is missing")

// blockStack is the position of the parser in one file.
type blockStack struct {
	blocks []*profile // the section, then the open blocks in it
	name   string     // of the last line, if it has no value: a { on the next line opens this block
}

func (s *blockStack) section(root *profile, line string) error {
	name, _, closed := strings.Cut(line[1:], "]")
	switch {
	case len(s.blocks) > 1:
		return errUnclosed
	case !closed:
		return errors.New("a ] is missing")
	}
	*s = blockStack{blocks: []*profile{root.open(strings.ToLower(strings.TrimSpace(name)))}}
	return nil
}

func (s *blockStack) relation(line string) error {
	if rest, opens := strings.CutPrefix(line, "{"); opens && s.name != "" {
		s.push(s.name)
		line = strings.TrimSpace(rest)
	}
	s.name = ""
	name, value, assigns := strings.Cut(line, "=")
	name = strings.TrimSpace(name)
	value = strings.TrimSpace(value)
	switch {
	case line == "":
	case line[0] == '}' && len(s.blocks) == 1:
		return errors.New("a } closes no block")
	case line[0] == '}':
		s.blocks = s.blocks[:len(s.blocks)-1]
	case !assigns:
		return errors.New("it is not of the form NAME = VALUE")
	case value == "":
		s.name = name
	case value == "{":
		s.push(name)
	default:
		s.top().values[name] = append(s.top().values[name], unquote(value))
	}
	if len(s.blocks[1:]) > maxNesting {
		return errDeepBlocks
	}
	return nil
}

func (s *blockStack) top() *profile    { return s.blocks[len(s.blocks)-1] }
func (s *blockStack) push(name string) { s.blocks = append(s.blocks, s.top().open(name)) }

func unquote(value string) string {
	last := len(value) - 1
	if last > 0 && value[0] == value[last] && strings.ContainsRune(`"'`, rune(value[0])) {
		return strings.TrimSpace(value[1:last])
	}
	return value
}
