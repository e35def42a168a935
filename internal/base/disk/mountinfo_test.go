package disk_test

import (
	"reflect"
	"strings"
	"testing"

	"kstorage/internal/base/disk"
)

const mountinfoLine = `36 35 98:0 /a\134b /my\040vol rw,noatime master:1 - btrfs /dev/sda rw,subvol=/a\134b` + "\n"

func TestParseMountinfo(t *testing.T) {
	want := []disk.Mount{{
		ID: "36", ParentID: "35", Device: "98:0", Root: `/a\b`, Point: "/my vol", Kind: "btrfs",
		Options: []string{"rw", `subvol=/a\b`},
	}}
	got, err := disk.ParseMountinfo(mountinfoLine)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}

	got, err = disk.ParseMountinfo("2 1\n" + mountinfoLine + "3 1\n")
	if err == nil || !strings.Contains(err.Error(), `"2 1\n"`) || !reflect.DeepEqual(got, want) {
		t.Errorf("with malformed lines: got %+v, %v, want %+v and an error for the first", got, err, want)
	}
}

func FuzzParseMountinfo(f *testing.F) {
	f.Add(mountinfoLine)
	f.Add("2 1 - \\777\n")
	f.Fuzz(func(t *testing.T, text string) {
		lines := 0
		for range strings.Lines(text) {
			lines++
		}
		mounts, err := disk.ParseMountinfo(text)
		if (err == nil) != (len(mounts) == lines) {
			t.Errorf("%d mounts in %d lines, with the error %v", len(mounts), lines, err)
		}
	})
}
