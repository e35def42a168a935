package programs

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
)

// isolation is one more file of a program's main package. It hides the Kafka of the machine.
const isolation = `package main; import _ "kstorage/internal/testing/isolated"`

// writeOverlay writes the files for go build -overlay into dir, and returns that option. sources has the text of each
// Go file by its path.
func writeOverlay(dir string, sources map[string]string) (string, error) {
	replace := map[string]string{}
	for path, text := range sources {
		file := filepath.Join(dir, strconv.Itoa(len(replace))+".go")
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			return "", err
		}
		replace[path] = file
	}
	text, err := json.Marshal(struct{ Replace map[string]string }{replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, "overlay.json")
	return "-overlay=" + overlay, os.WriteFile(overlay, text, 0o644)
}
