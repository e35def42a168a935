package kafkajars

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// cacheDir returns the absolute path of the directory for the jars and the class archives.
func cacheDir() (string, error) {
	if cache := os.Getenv("INTEROP_CACHE"); cache != "" {
		return filepath.Abs(cache)
	}
	user, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("find a cache directory for Kafka's jars (INTEROP_CACHE sets one): %w", err)
	}
	return filepath.Join(user, "kstorage"), nil
}

// createOnce creates a file or a directory of the cache, unless it exists. create gets a path in a temporary
// directory, so path exists only when it is complete.
func createOnce(path string, create func(partial string) error) error {
	if exists(path) {
		return nil
	}
	cache := filepath.Dir(path)
	locked, err := lock(cache)
	if err != nil {
		return err
	}
	defer locked.Close()
	if exists(path) { // another test has created it meanwhile
		return nil
	}
	scratch, err := os.MkdirTemp(cache, "partial-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	partial := filepath.Join(scratch, filepath.Base(path))
	if err := create(partial); err != nil {
		return err
	}
	return os.Rename(partial, path)
}

// lock waits until no other test writes into cache. One lock covers all entries, because two runs of Maven can corrupt
// its local repository. Closing the file releases the lock.
func lock(cache string) (*os.File, error) {
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return nil, err
	}
	file, err := os.Open(cache)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX); err != nil {
		file.Close()
		return nil, fmt.Errorf("lock %s: %w", cache, err)
	}
	return file, nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
