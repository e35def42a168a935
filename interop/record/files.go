//go:build interop

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func lines(text string) []string {
	if text == "" {
		return nil
	}
	return strings.Split(strings.TrimSuffix(text, "\n"), "\n")
}

// writeFile also creates the file's directory.
func writeFile(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, data, 0o644)
}

// emptyDirectory removes the contents of dir, whatever their modes. dir stays, because JVMs run in it.
func emptyDirectory(dir string) error {
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return err
		}
		return os.Chmod(path, 0o755)
	})
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
	}
	return err
}

var (
	innermost   = regexp.MustCompile(`\{([^{}\[\]]|\[\]|\{\})*\}|\[[\s\d,]*\]`)
	indentation = regexp.MustCompile(`\n *`)
)

// writeJSON gives each innermost object one line, so that a diff shows one line for each fact.
func writeJSON(path string, document any) error {
	text, err := json.MarshalIndent(document, "", " ")
	if err != nil {
		return err
	}
	text = innermost.ReplaceAllFunc(text, func(object []byte) []byte {
		return indentation.ReplaceAll(object, []byte(" "))
	})
	return writeFile(path, append(text, '\n'))
}

func writeJSONLines[T any](path string, documents []T) error {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	for _, document := range documents {
		if err := encoder.Encode(document); err != nil {
			return err
		}
	}
	return writeFile(path, text.Bytes())
}

// updateJSONLines passes each document of a file to update, and writes the file again.
func updateJSONLines[T any](path string, update func(*T) error) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var documents []T
	for i, line := range lines(string(text)) {
		var document T
		err := json.Unmarshal([]byte(line), &document)
		if err == nil {
			err = update(&document)
		}
		if err != nil {
			return fmt.Errorf("%s:%d: %w", path, i+1, err)
		}
		documents = append(documents, document)
	}
	return writeJSONLines(path, documents)
}
