package autoformat

import (
	"io/fs"
	"os"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
)

func TestFormatsNothingOnAMissingVolume(t *testing.T) {
	const (
		volume  = "/dev/sdb $/vol ext4 defaults 0 2"
		mounted = "2 1 8:16 / $/vol rw shared:1 - ext4 /dev/sdb rw"
		autofs  = "3 1 0:40 / $/vol rw - autofs systemd-1 rw"
		refused = `error\nthe volume of .* is not mounted: /etc/fstab has the mount point .*run: mount .*RequiresMountsFor=`
		passes  = "bootstrapped$"
	)
	for _, c := range []struct{ name, fstab, mountinfo, dir, want string }{
		{name: "not mounted", fstab: volume, want: refused},
		{name: "mounted", fstab: volume, mountinfo: mounted, want: passes},
		{name: "the mount point itself", fstab: volume, dir: "vol", want: refused},
		{name: "a longer name", fstab: volume, dir: "volume/kafka", want: passes},
		{name: "only the root", fstab: "LABEL=root / ext4 defaults 0 1", want: passes},
		{name: "comment", fstab: "  #" + volume, want: passes},
		{name: "swap", fstab: "/dev/sdb $/vol swap sw\n/swap none swap sw", want: passes},
		{name: "nofail", fstab: "UUID=1\t$/vol/\txfs\tnofail", want: refused},
		{name: "noauto", fstab: "/dev/drbd0 $/vol xfs noauto", want: refused},
		{name: "blank", fstab: `/dev/sdb $/my\040vol xfs`, dir: "my vol/kafka", want: refused},
		{name: "blank, mounted", fstab: `/dev/sdb $/my\040vol xfs`, dir: "my vol/kafka", want: passes,
			mountinfo: `2 1 8:16 / $/my\040vol rw - xfs /dev/sdb rw`},
		{name: "directory behind a link", fstab: volume, dir: "link/kafka", want: refused},
		{name: "mount point behind a link", fstab: "/dev/sdb $/link xfs", want: refused},
		{name: "mount point behind a link, mounted", fstab: "/dev/sdb $/link xfs", mountinfo: mounted, want: passes},
		{name: "automount that has failed", fstab: volume, mountinfo: autofs, want: refused},
		{name: "automount", fstab: volume, mountinfo: autofs + "\n2 3 8:16 / $/vol rw - ext4 /dev/sdb rw", want: passes},
		{name: "bind mount", fstab: "/srv $/vol none bind", mountinfo: "2 1 8:1 /srv $/vol rw - ext4 /dev/sda1 rw",
			want: passes},
		{name: "bind mount that is missing", fstab: "/srv $/vol none bind", want: refused},
		{name: "bound to itself", fstab: "$/vol $/vol none bind", want: passes},
		{name: "inner volume is missing", fstab: volume + "\n/dev/sdc $/vol/kafka xfs", mountinfo: mounted, want: refused},
		{name: "inner volume is missing, and comes first", fstab: "/dev/sdc $/vol/kafka xfs\n" + volume,
			mountinfo: mounted, want: refused},
		{name: "container with its own volume", fstab: volume, want: passes,
			mountinfo: "2 1 8:32 /volumes/1 $/vol/kafka rw - xfs /dev/sdc rw"},
		{name: "sandbox of systemd", fstab: volume, want: refused,
			mountinfo: "2 1 8:1 $/vol/kafka $/vol/kafka rw - ext4 /dev/sda1 rw"},
		{name: "sandbox of systemd, mounted", fstab: volume, want: passes,
			mountinfo: mounted + "\n4 2 8:16 /kafka $/vol/kafka rw - ext4 /dev/sdb rw"},
		{name: "nested subvolume", fstab: "/dev/sda1 $/vol btrfs subvol=$/vol", want: passes,
			mountinfo: "2 1 8:1 $/vol $/vol rw - btrfs /dev/sda1 rw,subvolid=257,subvol=$/vol"},
		{name: "sandbox of systemd on btrfs", fstab: volume, want: refused,
			mountinfo: "2 1 8:1 $/vol/kafka $/vol/kafka rw - btrfs /dev/sda1 rw,subvolid=5,subvol=/"},
		{name: "corrupt mountinfo", fstab: volume, mountinfo: "2 1", want: "error\ncannot see whether the volume"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.dir == "" {
				c.dir = "vol/kafka"
			}
			m := localController(t, c.dir)
			must(t, os.Symlink("vol", m.path("link")))
			m.setMounts(c.fstab, c.mountinfo)
			m.expect(m.options(), c.want)
			if c.want != passes && (m.has(c.dir+"/meta.properties") || m.has(c.dir+"/"+pendingName)) {
				t.Error("the run has written files")
			}
		})
	}
}

func TestRelativePathOnAMissingVolume(t *testing.T) {
	m := localController(t, "vol/kafka")
	t.Chdir(m.path("vol"))
	m.set("log.dirs=kafka")
	m.setMounts("/dev/sdb $/vol ext4", "")
	m.expect(m.options(), "error\nthe volume of kafka is not mounted")
}

func TestFormattedDirectoryOnAMissingVolume(t *testing.T) {
	m := localController(t, "vol/kafka")
	m.expect(m.options(), "bootstrapped$")
	m.setMounts("/dev/sdb $/vol ext4", "")
	m.expect(m.options(), "nothing\nthe volume of .*/vol/kafka is not mounted")
	m.set("log.dirs=$/vol/kafka,$/vol/more")
	m.expect(m.options(), "error\nthe volume of .*/vol/more is not mounted")
}

// Either fix for a volume that is gone ends the refusal. Neither lets the broker lead the replicas that it has lost.
func TestVolumeIsGoneForGood(t *testing.T) {
	for name, fix := range map[string]func(*usedBroker){
		"out of fstab":    func(b *usedBroker) { b.setMounts("", "") },
		"out of log.dirs": (*usedBroker).dropD2,
	} {
		for loss, want := range map[string]string{
			"drained":       "nothing",
			"with replicas": "error.*waits for a leader, because this broker has lost replicas",
		} {
			t.Run(name+", "+loss, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					b := newUsedBroker(t, "broker")
					if loss == "drained" {
						b.drainD2()
					}
					b.remove("d2")
					b.setMounts("/dev/sdb $/d2 ext4", "")
					b.expect(b.options(), "error.*gone for good, remove its line from /etc/fstab, or the directory from log.dirs")
					fix(b)
					b.expect(b.options(), want)
					if !b.has("d1/a-0") || !b.has(logName) {
						t.Error("the other disks have lost files")
					}
				})
			})
		}
	}
}

func TestUnreadableMounts(t *testing.T) {
	m := localController(t, "vol/kafka")
	m.root = fstest.MapFS{"etc/fstab": {Mode: fs.ModeDir}}
	m.expect(m.options(), "error\ncannot see whether the volume of .* is mounted: /etc/fstab")
	m.root = fstest.MapFS{"etc/fstab": {Data: []byte("/dev/sdb " + m.path("vol") + " xfs")}}
	m.expect(m.options(), "error\ncannot see whether the volume of .* is mounted: /proc/self/mountinfo")
	m.root = fstest.MapFS{"etc/fstab": {Data: []byte("/dev/sdb " + m.path("other") + " xfs")}}
	m.expect(m.options(), "bootstrapped$")
}

// localController returns the only voter of a cluster on the loopback interface.
func localController(t *testing.T, dir string) *machine {
	m := newMachine(t, "controller", "listeners=C://localhost:9093", "controller.quorum.bootstrap.servers=localhost:9093",
		"log.dirs=$/"+dir)
	m.mkdir("vol")
	m.server = baselineRelease
	return m
}

// setMounts gives the machine an fstab, and these mounts beside its root.
func (m *machine) setMounts(fstab, mountinfo string) {
	escaped := strings.ReplaceAll(m.dir, " ", `\040`)
	file := func(text string) *fstest.MapFile {
		return &fstest.MapFile{Data: []byte(strings.ReplaceAll(text, "$", escaped))}
	}
	m.root = fstest.MapFS{
		"etc/fstab":           file(fstab),
		"proc/self/mountinfo": file("1 0 8:1 / / rw - ext4 /dev/sda1 rw\n" + mountinfo),
	}
}
