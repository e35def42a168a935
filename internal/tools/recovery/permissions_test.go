package recovery

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/metaprops"
)

// The node may be another user, which can read the snapshot only through these permissions.
func TestSnapshotIsOpenToTheNode(t *testing.T) {
	inOpenVolume := fs.FileMode(0o660)
	if os.Geteuid() == 0 { // root cannot know the node's user, or its group
		inOpenVolume = 0o600
	}
	for reason, test := range map[string]struct {
		model      string // a file of the node; "": the directory of an empty node
		mode, want fs.FileMode
	}{
		"the log is open to a group":        {checkpoint.MetadataDir + "/00000000000000000000.log", 0o660, 0o660},
		"a group can write to the volume":   {"", 0o770, 0o660},
		"all users can write to the volume": {"", 0o777, inOpenVolume},
		"the log is open to all users":      {checkpoint.MetadataDir + "/00000000000000000000.log", 0o644, 0o640},
		"others can only read the volume":   {"", 0o755, 0o600},
	} {
		inNetwork(t, func(t *testing.T, n *network) {
			c := n.confirmed()
			must(t, os.Mkdir(c.Config.MetadataLogDir, 0o755))
			if test.model != "" {
				n.store(bootstrapped(t), 1)
			}
			must(t, os.Chmod(filepath.Join(c.Config.MetadataLogDir, test.model), test.mode))
			info, err := os.Stat(mustRun(t, c).File)
			must(t, err)
			if info.Mode() != test.want {
				t.Errorf("%s: the snapshot has the mode %v, want %v", reason, info.Mode(), test.want)
			}
		})
	}
}

func TestOwnerStep(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root gets this step")
	}
	const none, command, noCommand = "none", "a command", "no command"
	for reason, test := range map[string]struct {
		owner int
		mode  fs.FileMode
		file  string // of root
		want  string
	}{
		"an empty volume":                   {0, 0o777, "", command},
		"root has formatted or recovered":   {0, 0o777, metaprops.FileName, command},
		"another service may use it":        {0, 0o777, "pg/base", noCommand},
		"the node has run as root":          {0, 0o777, checkpoint.MetadataDir + "/quorum-state", none},
		"the operator has taken the step":   {1002, 0o777, "", none},
		"the group shows the node's user":   {0, 0o777 | fs.ModeSetgid, "", none},
		"only root can write to the volume": {0, 0o755, "", none},
	} {
		dir := t.TempDir()
		must(t, errors.Join(os.Chown(dir, test.owner, 0), os.Chmod(dir, test.mode)))
		if name := filepath.Join(dir, test.file); test.file != "" {
			must(t, errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, nil, 0o644)))
		}
		a, err := readAccess(dir)
		must(t, err)
		got := none
		for _, step := range a.ownerSteps(Options{Directory: dir}) {
			got = noCommand
			if step.Command != "" {
				got = command
			}
		}
		if got != test.want {
			t.Errorf("%s: got %s, want %s", reason, got, test.want)
		}
	}
}

// fullDisk has no room for a new file or directory.
type fullDisk struct{ disk.FS }

func (fullDisk) Create(string, fs.FileMode) (disk.File, error) { return nil, syscall.ENOSPC }
func (fullDisk) MkdirAll(string, fs.FileMode) error            { return syscall.ENOSPC }

func TestAccessFSReportsFailures(t *testing.T) {
	name := filepath.Join(t.TempDir(), "new")
	full := accessFS{FS: fullDisk{disk.OS}}
	if _, err := full.Create(name, filePerm); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("Create: got %v, want ENOSPC", err)
	}
	if err := full.MkdirAll(name, 0o755); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("MkdirAll: got %v, want ENOSPC", err)
	}
	must(t, os.Symlink("target", name))
	if _, err := (accessFS{FS: disk.OS}).Create(name, filePerm); !errors.Is(err, fs.ErrExist) {
		t.Errorf("a link: got %v, want fs.ErrExist", err)
	}
}

// A file that the node cannot read must fail the recovery.
func TestReadableLikeTheNodesFiles(t *testing.T) {
	for file, want := range map[permissions]bool{
		{uid: 1, gid: 2, mode: 0o600}: true,
		{uid: 2, gid: 1, mode: 0o640}: true,
		{uid: 2, gid: 2, mode: 0o604}: true,
		{uid: 2, gid: 1, mode: 0o600}: false,
		{uid: 2, gid: 2, mode: 0o640}: false,
	} {
		if got := file.isReadableLike(permissions{uid: 1, gid: 1}); got != want {
			t.Errorf("%+v: got %t, want %t", file, got, want)
		}
	}
}
