//go:build interop && linux

package examples

import (
	"errors"
	"fmt"
	"strings"
)

const programPath = "/usr/local/bin/kstorage"

// image has the facts of an image that the pods rely on.
type image struct {
	entrypoint []string
	volumes    []string                // its VOLUME instructions
	build      func(root string) error // fills the root directory
}

func imageOf(name string) (image, error) {
	repository, tag, _ := strings.Cut(name, ":")
	switch repository {
	case "kstorage":
		if tag != "VERSION" {
			return image{}, fmt.Errorf("%s looks like a published image, but the page says to replace kstorage:VERSION", name)
		}
		return image{entrypoint: []string{programPath}, build: buildKstorage}, nil
	case "apache/kafka":
		l, err := apacheLayout(tag)
		return image{volumes: l.volumes, build: l.buildWithMounts}, err
	}
	return image{}, fmt.Errorf("unknown image %q", name)
}

// buildKstorage builds the image of release/image.go.
func buildKstorage(root string) error {
	return shell(`cd "$1"; install -d -o 1000 -g 1000 var/lib/kafka data tmp; install -D /dev/null ".$2"
		mount --bind -o ro "$3" ".$2"`, root, programPath, program)
}

// buildWithMounts fills a root directory. Java and the shell are those of this machine.
func (l layout) buildWithMounts(root string) error {
	return errors.Join(l.write(root), shell(`cd "$1"; umask 022; mkdir -p dev opt/java usr
		for d in null random urandom; do touch dev/$d; mount --bind /dev/$d dev/$d; done
		java=$(readlink -f "$(command -v java)"); ln -s "$java" opt/java/java
		for d in /usr /bin /lib /lib64 /etc/java* "${java%/bin/java}"; do
			if [ -d "$d" ]; then mkdir -p ".$d"; mount --bind -o ro "$d" ".$d"; fi
		done`, root))
}
