//go:build interop && linux

package examples

import (
	"bytes"
	"context"
	"errors"
	"os/exec"
	"slices"
	"syscall"
	"time"

	"kstorage/internal/testing/cluster"
)

// container is the configuration of a pod's container, and its process once it has started.
type container struct {
	name, image string
	entrypoint  []string // nil: that of the image
	args, env   []string
	user        string            // UID:GID
	mounts      map[string]string // directories of the host by their path in the container
	readOnly    bool

	readOnlyMounts []string // paths among mounts

	sandbox *sandbox
	root    string
	process *cluster.Process
}

func (h *host) start(c *container, s *sandbox) error {
	image, err := imageOf(c.image)
	if err != nil {
		return err
	}
	c.sandbox = s
	c.root = newDir()
	err = shell(`chmod 755 "$1"; mount --bind "$1" "$1"; cd "$1"; umask 022; mkdir etc proc; mount -t proc proc proc
		printf %s "$2" >etc/hosts; printf %s "$3" >etc/resolv.conf`, c.root, s.hosts, s.resolv)
	err = errors.Join(err, image.build(c.root))
	for path, dir := range c.mounts {
		err = errors.Join(err, shell(`mkdir -p "$1"; mount --bind "$2" "$1"`, c.root+path, dir))
	}
	for _, path := range c.readOnlyMounts {
		err = errors.Join(err, shell(`mount -o remount,bind,ro "$1"`, c.root+path))
	}
	for _, path := range image.volumes {
		if c.mounts[path] == "" { // an anonymous volume hides what is there
			err = errors.Join(err, shell(`mkdir -p "$1"; chown 1000 "$2"; mount --bind "$2" "$1"`, c.root+path, newDir()))
		}
	}
	if c.readOnly {
		err = errors.Join(err, shell(`mount -o remount,bind,ro "$1"`, c.root))
	}
	if err != nil {
		return err
	}
	if c.entrypoint == nil {
		c.entrypoint = image.entrypoint
	}
	c.process, err = cluster.Start(c.name, c.command(slices.Concat(c.entrypoint, c.args)))
	if err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.logs = append(h.logs, c.process)
	return nil
}

// command returns a command that runs in the container. Each wrapper replaces itself, so signals reach the program.
func (c *container) command(args []string) *exec.Cmd {
	cmd := exec.Command("nsenter", append([]string{"--net=" + c.sandbox.netns, "unshare", "--uts", "sh", "-ec",
		`echo "$HOSTNAME" >/proc/sys/kernel/hostname; exec "$@"`, "sh", "chroot", "--userspec=" + c.user, c.root},
		args...)...)
	const path = "PATH=/opt/java:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	cmd.Env = append([]string{path, "HOSTNAME=" + c.sandbox.hostname}, c.env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // a real container's other processes end with its first one
	return cmd
}

// exec runs another program in the container.
func (c *container) exec(args []string, stdin []byte, out output) error {
	if c == nil || c.process.Ended() {
		return errors.New("the container is not running")
	}
	cmd := c.command(args)
	cmd.Stdin = bytes.NewReader(stdin)
	cmd.Stdout = out.stdout
	cmd.Stderr = out.stderr
	p, err := cluster.Start(args[0], cmd)
	if err != nil {
		return err
	}
	defer p.Kill()
	return completes(p)
}

// completes waits until p has ended, and returns an error unless it has succeeded.
func completes(p *cluster.Process) error {
	code, err := p.End()
	if err == nil && code != 0 {
		return p.Fault("exited with %d", code)
	}
	return err
}

// stop ends the container's process. It must not need SIGKILL after SIGTERM.
func (c *container) stop(signal syscall.Signal) error {
	c.process.Signal(signal)
	_, err := c.process.End()
	return err
}

// await repeats a check of a running container. No example may rely on a restart, so an exit is an error.
func (c *container) await(check func() error) (result error) {
	err := cluster.Poll(500*time.Millisecond, func(context.Context) error {
		if c.process.Ended() {
			result = c.process.Fault("has ended")
			return nil
		}
		return check()
	})
	return errors.Join(result, err)
}
