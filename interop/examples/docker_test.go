//go:build interop && linux

package examples

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"

	"go.yaml.in/yaml/v3"
)

type composeFile struct {
	Name     string
	Services map[string]service
}

type service struct {
	Image       string
	Build       string
	Hostname    string
	Command     []string
	Environment map[string]string
	Volumes     []string
	Ports       []string
	Networks    map[string]struct{ Aliases []string }
	DependsOn   map[string]struct{ Condition string } `yaml:"depends_on"`
	Healthcheck struct{ Test []string }

	stdin []byte // of compose run
}

// docker models Docker with Compose. A container's names are in the DNS while it runs.
type docker struct {
	*host
	mu         sync.Mutex
	containers map[string]*dockerContainer // by the name of the service or container
	volumes    map[string]string           // their directories
}

type dockerContainer struct {
	container
	released chan struct{} // closed when the process has ended, and its address and ports are free
}

func newDocker(h *host) *docker {
	d := &docker{host: h, containers: map[string]*dockerContainer{}, volumes: map[string]string{}}
	h.Cleanup(func() { d.remove(syscall.SIGKILL, d.names()...) })
	return d
}

func (d *docker) sh(script string) string {
	d.Helper()
	return d.host.sh("docker", d.run, script)
}

func (d *docker) names() []string { return slices.Sorted(maps.Keys(d.containers)) }

func (d *docker) run(args []string, stdin []byte, out output) error {
	switch {
	case cut(&args, "load -i"):
		return nil
	case cut(&args, "run --rm"):
		return d.runContainer(args, out.stdout)
	case cut(&args, "compose run --rm"):
		return d.runService(args, stdin, out.stdout)
	case cut(&args, "stop"), cut(&args, "compose stop"), cut(&args, "compose rm --stop --force"):
		return d.remove(syscall.SIGTERM, args...)
	case cut(&args, "volume rm"):
		for _, c := range d.containers {
			if slices.Contains(slices.Collect(maps.Values(c.mounts)), d.volumes[args[0]]) {
				return errors.New("the volume is in use by " + c.name)
			}
		}
		if d.volumes[args[0]] == "" {
			return errors.New("no such volume")
		}
		delete(d.volumes, args[0])
		return nil
	case cut(&args, "compose up --wait"):
		return d.up()
	case cut(&args, "compose exec -T"), cut(&args, "compose exec"):
		return d.containers[args[0]].exec(args[1:], stdin, out)
	case cut(&args, "compose kill"):
		return d.remove(syscall.SIGKILL, d.names()...)
	case cut(&args, "compose down --volumes"):
		clear(d.volumes)
		return d.remove(syscall.SIGTERM, d.names()...) // the broker first, as its dependencies demand
	}
	return errors.New("the test does not model this command")
}

func (d *docker) runContainer(args []string, out io.Writer) error {
	s := service{Environment: map[string]string{}}
	flags := flag.NewFlagSet("run", flag.ContinueOnError)
	detach, name := flags.Bool("d", false, ""), flags.String("name", "unnamed", "")
	flags.Func("v", "", func(v string) error { s.Volumes = append(s.Volumes, v); return nil })
	flags.Func("p", "", func(v string) error { s.Ports = append(s.Ports, v); return nil })
	flags.Func("e", "", func(v string) error {
		name, value, _ := strings.Cut(v, "=")
		s.Environment[name] = value
		return nil
	})
	if err := flags.Parse(args); err != nil {
		return err
	}
	s.Image, s.Command = flags.Arg(0), flags.Args()[1:]
	c, err := d.ensureRunning("", *name, s)
	if err != nil || *detach {
		return err
	}
	return d.attach(c, out)
}

// attach waits for a container of run --rm.
func (d *docker) attach(c *dockerContainer, out io.Writer) error {
	err := completes(c.process)
	fmt.Fprintln(out, c.process.Tail())
	return errors.Join(err, d.remove(syscall.SIGKILL, c.name))
}

// runService starts one more container of a service, which has the service's name only with --use-aliases.
func (d *docker) runService(args []string, stdin []byte, out io.Writer) error {
	flags := flag.NewFlagSet("compose run", flag.ContinueOnError)
	useAliases := flags.Bool("use-aliases", false, "")
	flags.Bool("T", false, "")
	if err := flags.Parse(args); err != nil {
		return err
	}
	file, err := d.readComposeFile()
	if err != nil {
		return err
	}
	name := flags.Arg(0)
	s := file.Services[name]
	s.Command = flags.Args()[1:]
	s.stdin = stdin
	s.Ports = nil
	aliases := append(s.Networks["default"].Aliases, name)
	s.Networks = nil
	if *useAliases {
		s.Networks = map[string]struct{ Aliases []string }{"default": {aliases}}
	}
	c, err := d.ensureRunning(file.Name+"_", name+"-run", s)
	if err != nil {
		return err
	}
	return d.attach(c, out)
}

func (d *docker) readComposeFile() (file composeFile, err error) {
	text, err := os.ReadFile(d.dir + "/compose.yaml")
	if err != nil {
		return file, err
	}
	err = yaml.Unmarshal(text, &file)
	return file, err
}

// up starts each service that does not run, also one that has completed before, when its dependencies allow it.
func (d *docker) up() error {
	file, err := d.readComposeFile()
	if err != nil {
		return err
	}
	started, oneShot := map[string]func() (*dockerContainer, error){}, map[string]bool{}
	for name, s := range file.Services {
		for other, dependency := range s.DependsOn {
			oneShot[other] = dependency.Condition == "service_completed_successfully"
		}
		started[name] = sync.OnceValues(func() (*dockerContainer, error) {
			for other := range s.DependsOn {
				c, err := started[other]()
				if err == nil && oneShot[other] {
					err = completes(c.process)
				}
				if err != nil {
					return nil, err
				}
			}
			return d.ensureRunning(file.Name+"_", name, s)
		})
	}
	var all sync.WaitGroup
	for _, start := range started {
		all.Go(func() { start() })
	}
	all.Wait()
	for name, s := range file.Services {
		c, err := started[name]()
		if test := s.Healthcheck.Test; err == nil && !oneShot[name] {
			err = c.await(func() error {
				if cut(new(test), "CMD") {
					return c.exec(test[1:], nil, combined(io.Discard))
				}
				return nil
			})
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func (d *docker) ensureRunning(volumePrefix, name string, s service) (*dockerContainer, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if c := d.containers[name]; c != nil && !c.process.Ended() {
		return c, nil
	}
	c := &dockerContainer{released: make(chan struct{}), container: container{
		name: name, image: s.Image, args: s.Command, user: "1000:1000", mounts: map[string]string{}, copyOwner: true,
		stdin: s.stdin,
	}}
	for name, value := range s.Environment {
		c.env = append(c.env, name+"="+value)
	}
	if s.Build != "" {
		if err := d.build(&c.container, s.Build); err != nil {
			return nil, err
		}
	}
	for _, mount := range s.Volumes {
		if mount == programPath+":"+programPath+":ro" {
			c.withKstorage = true
			continue
		}
		volume, path, _ := strings.Cut(volumePrefix+mount, ":")
		if d.volumes[volume] == "" {
			d.volumes[volume] = newDir()
		}
		c.mounts[path] = d.volumes[volume]
	}
	id := cmp.Or(s.Hostname, "0123456789ab") // the default is the container's id, which no other container looks up
	names := append(s.Networks["default"].Aliases, name)
	network := &sandbox{hostname: id, hosts: id, resolv: "options ndots:0", names: func() []string { return names }}
	if err := errors.Join(d.connect(network), d.start(&c.container, network)); err != nil {
		return nil, err
	}
	d.containers[name] = c
	var ports []io.Closer
	defer func() {
		go func() {
			<-c.process.Done()
			for _, port := range ports {
				port.Close()
			}
			network.close()
			close(c.released)
		}()
	}()
	for _, mapping := range s.Ports {
		port, err := publish(network, mapping)
		if err != nil {
			return nil, err
		}
		ports = append(ports, port)
	}
	return c, nil
}

// dockerfile matches the only Dockerfile that the test can build.
var dockerfile = regexp.MustCompile(`^FROM (\S+)\nCOPY --from=kstorage /usr/local/bin/ /usr/local/bin/\n$`)

func (d *docker) build(c *container, context string) error {
	text, err := os.ReadFile(filepath.Join(d.dir, context, "Dockerfile"))
	match := dockerfile.FindSubmatch(text)
	if match == nil {
		return errors.Join(err, errors.New("the test does not model this Dockerfile"))
	}
	c.image = string(match[1])
	c.withKstorage = true
	return nil
}

func (d *docker) remove(signal syscall.Signal, names ...string) error {
	for _, name := range names {
		c := d.containers[name]
		if c == nil {
			return errors.New("no such container: " + name)
		}
		if err := c.stop(signal); err != nil {
			return err
		}
		<-c.released
		delete(d.containers, name)
	}
	return nil
}
