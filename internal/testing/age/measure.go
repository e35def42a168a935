package age

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"

	"kstorage/internal/testing/cluster"
)

// ReadMetrics returns these metrics of the status server at address. They must be whole numbers without labels.
func ReadMetrics(address string, names ...string) (map[string]int64, error) {
	var page []byte
	err := cluster.Get("http://"+address+"/metrics", func(code int, body []byte) bool {
		page = body
		return code == http.StatusOK
	})
	if err != nil {
		return nil, err
	}
	metrics := map[string]int64{}
	for _, name := range names {
		metrics[name], err = metric(page, name)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", address, err)
		}
	}
	return metrics, nil
}

func metric(page []byte, name string) (int64, error) {
	match := regexp.MustCompile(`\n` + name + ` (\S+)`).FindSubmatch(page)
	if match == nil {
		return 0, fmt.Errorf("there is no metric %s", name)
	}
	value, err := strconv.ParseFloat(string(match[1]), 64)
	return int64(value), err
}

// Files returns the files below the directory of a node, which may be running.
func Files(dir string) ([]fs.FileInfo, error) {
	var files []fs.FileInfo
	err := filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		info, err := entry.Info()
		if errors.Is(err, fs.ErrNotExist) { // the node has just deleted or renamed it
			return nil
		}
		files = append(files, info)
		return err
	})
	return files, err
}

// entryBytes is the size of an inode, so that empty files are a leak too.
const entryBytes = 256

// DiskBytes returns the space that a file takes.
func DiskBytes(f fs.FileInfo) int64 { return entryBytes + f.Size() }
