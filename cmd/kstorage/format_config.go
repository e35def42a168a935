package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/config"
	"kstorage/internal/disk"
	"kstorage/internal/problem"
)

const writeConfig = "write-config"

// configWriter checks the path of --write-config, and returns the function that writes the file. The caller runs it
// after formatting, so that a refused configuration never replaces the one that Kafka starts from.
func (s *session) configWriter(ctx *urfave.Context, in config.Input, conf *config.Config) (func() error, error) {
	skip := func() error { return nil }
	if !ctx.IsSet(writeConfig) {
		return skip, nil
	}
	path := ctx.String(writeConfig)
	explain := func(err error, fix string) error {
		if err == nil {
			return nil
		}
		return &problem.Problem{What: "cannot write the configuration: " + disk.Reason(err),
			Where: s.From[writeConfig] + " " + path, Fix: fix}
	}
	const fix = "name a separate file outside the log directories, in a directory that exists and is writable"
	if err := checkConfigPath(path, in.File, conf); err != nil || ctx.Bool("dry-run") {
		return skip, explain(err, fix)
	}
	text, err := config.Merge(in, conf)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(path); err == nil && info.Mode() == 0o600 {
		if old, _ := disk.OS.ReadFile(path); bytes.Equal(old, text) {
			return skip, nil // a full disk must not prevent a restart
		}
	}
	dir, name := disk.Split(path)
	temp := disk.Join(dir, "."+name+".kstorage")
	writeTemp := func() error { return disk.TempBytes(disk.OS, temp, 0o600, text) }
	// The trial finds a full disk. It leaves no file, because a signal may end --auto while it waits.
	defer os.Remove(temp)
	return func() error {
		defer os.Remove(temp)
		err := writeTemp()
		if err == nil {
			err = disk.Replace(disk.OS, temp, path)
		}
		return explain(err, "the node is formatted; "+fix+", and repeat the command with --auto or --ignore-formatted")
	}, explain(writeTemp(), fix)
}

// checkConfigPath returns an error if the file path cannot be written, or would replace something else that matters.
// source is the file of --config.
func checkConfigPath(path, source string, conf *config.Config) error {
	info, err := os.Lstat(path)
	sourceInfo, _ := os.Stat(source)
	switch {
	case path == "":
		return errors.New("the name is empty")
	case err != nil && (!os.IsNotExist(err) || strings.HasSuffix(path, "/")):
		return err
	case err == nil && !info.Mode().IsRegular():
		return errors.New("it is not a regular file")
	case os.SameFile(info, sourceInfo):
		return errors.New("it is the file of --config")
	}
	if err := disk.OS.Access(disk.Parent(path)); err != nil {
		return err
	}
	file := resolvedPath(path) + "/"
	for _, logDir := range append([]string{conf.MetadataLogDir}, conf.LogDirs...) {
		if dir := resolvedPath(logDir) + "/"; strings.HasPrefix(file, dir) || strings.HasPrefix(dir, file) {
			return errors.New("it overlaps the log directory " + logDir)
		}
	}
	return nil
}

// resolvedPath returns the absolute path, without symbolic links in the part that exists.
func resolvedPath(path string) string {
	if wd, err := os.Getwd(); err == nil && !filepath.IsAbs(path) {
		path = disk.Join(wd, path)
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	if dir, name := disk.Split(path); len(dir) < len(path) {
		return filepath.Join(resolvedPath(dir), name)
	}
	return path
}
