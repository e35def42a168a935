package logdir

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"kstorage/internal/base/disk"
)

// unlisted is a disk whose directories this user may not list.
type unlisted struct{ disk.FS }

func (unlisted) ReadDir(string) ([]fs.DirEntry, error) { return nil, fs.ErrPermission }

// volumeWith returns a directory with these files, which are separated by blanks.
func volumeWith(t *testing.T, names string) string {
	files := fstest.MapFS{}
	for name := range strings.FieldsSeq(names) {
		files[name] = &fstest.MapFile{}
	}
	dir := filepath.Join(t.TempDir(), "a volume")
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	return dir
}

// chownedBy runs a command with echo in the place of chown, which needs root. It returns the sorted arguments of chown,
// with "." for dir, and without the owner.
func chownedBy(t *testing.T, command, dir string) string {
	out, err := exec.Command("sh", "-c", strings.ReplaceAll(command, "chown ", "echo ")).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", command, err, out)
	}
	words := strings.Fields(strings.ReplaceAll(string(out), dir, "."))
	words = slices.DeleteFunc(words, func(word string) bool { return strings.Trim(word, "0123456789") == "" })
	slices.Sort(words)
	return strings.Join(words, " ")
}

func TestFixOwnerChangesOnlyKafkaFiles(t *testing.T) {
	const kafka = "meta.properties orders-0/partition.metadata "
	const noCommand = ""
	for _, c := range []struct {
		name        string
		fsys        disk.FS
		files, want string
	}{
		{"empty", disk.OS, "", "./"},
		{"only Kafka", disk.OS, kafka + ".lock cleaner-offset-checkpoint", "-R ./"},
		{"an interrupted --auto", disk.OS, AutoPendingName, "-R ./"},
		{"unlisted", unlisted{disk.OS}, kafka + "pg/base", "./"},
		{"new volume", disk.OS, "lost+found/1", "./kafka/"},
		{"foreign directory", disk.OS, "pg/base", noCommand},
		{"used volume", disk.OS, "lost+found/1 pg/base", noCommand},
		{"copy of a partition", disk.OS, kafka + "backup/partition.metadata", noCommand},
		{"foreign file", disk.OS, "NOT_MOUNTED", noCommand},
		{"shared", disk.OS, kafka + "pg/base dump.rdb", noCommand},
		{"named like a partition", disk.OS, kafka + "postgres-15/base", noCommand},
		{"closed subdirectories", closed{disk.OS}, kafka, noCommand},
		{"lost meta.properties", disk.OS, "lost+found/1 orders-0/partition.metadata", noCommand},
		{"Kafka one level down", disk.OS, "data/meta.properties", noCommand},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := volumeWith(t, c.files)
			fix := FixOwner(c.fsys, dir)
			_, command, _ := strings.Cut(fix, "run as root: ")
			if strings.HasSuffix(fix, "Kafka's files in it, but no other files") != (c.want == noCommand) {
				t.Error(fix)
			}
			for range 2 {
				if got := chownedBy(t, command, dir); got != c.want {
					t.Errorf("got %q, want %q: %s", got, c.want, fix)
				}
			}
		})
	}
}

func TestFixOwnerAdvisesNoDirectoryOnWhichKafkaFails(t *testing.T) {
	for files, needsSubdirectory := range map[string]bool{
		"lost+found/1":                 true,
		"pg/base":                      true,
		"data/meta.properties":         true,
		"NOT_MOUNTED":                  false,
		"lost+found/1 meta.properties": false,
		"lost+found/1 orders-0/0.log":  false,
	} {
		dir := volumeWith(t, files)
		fix := FixOwner(disk.OS, dir)
		if strings.Contains(fix, "use a new subdirectory") != needsSubdirectory {
			t.Errorf("%s: %s", files, fix)
		}
	}
}

// closed is a disk whose subdirectories this user may not enter.
type closed struct{ disk.FS }

func (closed) Stat(string) (fs.FileInfo, error) { return nil, fs.ErrPermission }

func TestChownNewFilesLeavesForeignFiles(t *testing.T) {
	dir := volumeWith(t, "meta.properties")
	if got := chownedBy(t, ChownNewFiles(disk.OS, "1234", dir), dir); got != "-R ./" {
		t.Errorf("without foreign files, got %q", got)
	}
	for _, fsys := range []disk.FS{disk.OS, unlisted{disk.OS}} {
		if got := ChownNewFiles(fsys, "1234", volumeWith(t, "pg/base")); !strings.HasPrefix(got, "chown only on Kafka's") {
			t.Errorf("with foreign files, got %q", got)
		}
	}
}

func TestFixPermissionHasItsConditionAndAnAbsolutePath(t *testing.T) {
	dir := volumeWith(t, "")
	t.Chdir(dir)
	fix := FixPermission(disk.OS, "data")
	hasCondition := strings.HasPrefix(fix, "run the command as the server's user. If this is that user, ")
	if !hasCondition || !strings.HasSuffix(fix, " '"+dir+"/data/'") {
		t.Error(fix)
	}
}

func TestNoNewLogDirectoryInPlaceOfKafkaFiles(t *testing.T) {
	for files, want := range map[string]string{
		"pg/base":                           "use a new subdirectory",
		"lost+found/1 pg/base":              "use a new subdirectory",
		"auto-format.pending pg/base":       "use a new subdirectory",
		"auto-format.pending.tmp pg/base":   "use a new subdirectory",
		"auto-format.pending lost+found/1":  "use a new subdirectory",
		"lost+found/1 meta.properties":      "move it",
		"lost+found/1 orders-0/0.log":       "move it",
		"lost+found/1 data/meta.properties": "if the node's files are in a subdirectory",
	} {
		dirs := []string{volumeWith(t, files)}
		got := append(Hazards(disk.OS, dirs), NewBrokerHazards(disk.OS, dirs)...)
		if len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("%s: got %q, want %q", files, got, want)
		}
	}
}

func TestNoAdviceToMoveHarmlessEntries(t *testing.T) {
	for _, names := range []string{"notes", "lost+found", "orders-0/0.log"} {
		dirs := []string{volumeWith(t, names)}
		if got := append(Hazards(disk.OS, dirs), NewBrokerHazards(disk.OS, dirs)...); got != nil {
			t.Errorf("%s: got %q", names, got)
		}
	}
}

func TestFixOwnerCreatesAMissingDirectory(t *testing.T) {
	if fix := FixOwner(disk.OS, filepath.Join(t.TempDir(), "new")); !strings.Contains(fix, "mkdir") {
		t.Error(fix)
	}
}
