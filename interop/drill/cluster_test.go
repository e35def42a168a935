//go:build interop && linux

package drill

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// boot creates the machines, and starts them with empty disks.
func (d *drill) boot() {
	for id := 1; id <= 3; id++ {
		d.machines = append(d.machines, &machine{drill: d, id: id, controller: true, broker: d.layout == combined})
	}
	for id := 4; id <= 6 && d.layout != combined; id++ {
		d.machines = append(d.machines, &machine{drill: d, id: id, broker: true})
	}
	d.createNetwork()
	d.install()
	d.Cleanup(d.shutDown)
	for _, m := range d.machines {
		m.log = d.createLog(m.name())
		m.powerOn()
		m.configure(d.quorumSetting(d.controllers()...))
		m.start()
	}
	d.awaitServing(d.machines...)
	for _, m := range d.machines {
		m.service.news() // the operator has no use for the log from before the accident
	}
}

func (d *drill) shutDown() {
	for _, m := range d.machines {
		if d.Failed() && m.service != nil {
			d.Logf("log of %s:\n%s", m.name(), m.service.Tail())
		}
		m.kill()
	}
}

func (d *drill) machine(id int) *machine { return d.machines[id-1] }
func (d *drill) controllers() []*machine { return d.machines[:3] }
func (d *drill) brokers() []*machine     { return d.machines[len(d.machines)-3:] }

func except(machines, others []*machine) []*machine {
	return slices.DeleteFunc(slices.Clone(machines), func(m *machine) bool { return slices.Contains(others, m) })
}

func (m *machine) brokerAddress() string     { return m.name() + ":9092" }
func (m *machine) controllerAddress() string { return m.name() + ":9093" }

// dataPath and metadataPath are one directory, unless the accident needs two disks.
func (d *drill) dataPath() string {
	if d.loss == wholeMachine {
		return volumePath
	}
	return volumePath + "/data"
}

func (d *drill) metadataPath() string {
	if d.loss == wholeMachine {
		return volumePath
	}
	return volumePath + "/metadata"
}

// quorumSetting returns the line of server.properties that names the controllers.
func (d *drill) quorumSetting(controllers ...*machine) string {
	var voters, addresses []string
	for _, m := range controllers {
		voters = append(voters, fmt.Sprintf("%d@%s", m.id, m.controllerAddress()))
		addresses = append(addresses, m.controllerAddress())
	}
	if d.static {
		return "controller.quorum.voters=" + strings.Join(voters, ",")
	}
	return "controller.quorum.bootstrap.servers=" + strings.Join(addresses, ",")
}

// configure writes server.properties. quorum is its line that names the controllers.
func (m *machine) configure(quorum string) {
	d := m.drill
	var roles, listeners []string
	logDirs := d.metadataPath()
	if m.broker {
		roles = append(roles, "broker")
		listeners = append(listeners, "PLAINTEXT://"+m.brokerAddress())
		logDirs = d.dataPath()
	}
	if m.controller {
		roles = append(roles, "controller")
		listeners = append(listeners, "CONTROLLER://"+m.controllerAddress())
	}
	lines := []string{
		"process.roles=" + strings.Join(roles, ","),
		fmt.Sprint("node.id=", m.id),
		"listeners=" + strings.Join(listeners, ","),
		"controller.listener.names=CONTROLLER",
		quorum,
		"log.dirs=" + logDirs,
		"min.insync.replicas=2",
		fmt.Sprint("replica.fetch.max.bytes=", ballastBytes), // the throttle acts only between two fetches
		"initial.broker.registration.timeout.ms=1800000",     // this saves the restarts of a broker without a quorum
		"log.cleaner.dedupe.buffer.size=10000000",            // by default, 128 MB for each broker
	}
	if logDirs != d.metadataPath() {
		lines = append(lines, "metadata.log.dir="+d.metadataPath())
	}
	if m.controller {
		// On a busy machine, the defaults let leaders come and go. Kafka 3.9 can then lose its bootstrap records.
		lines = append(lines, "controller.quorum.fetch.timeout.ms=6000", "controller.quorum.election.timeout.ms=3000")
	}
	if m.controller && d.autoJoin {
		lines = append(lines, "controller.quorum.auto.join.enable=true")
	}
	d.must(os.WriteFile(m.path(configPath), []byte(strings.Join(lines, "\n")+"\n"), 0o644))
}

// checkCluster requires that all nodes are back, and that each partition has all its replicas in sync.
func (d *drill) checkCluster() {
	d.awaitServing(d.machines...)
	line := fmt.Sprintf("kstorage status --config %s --voters 3 --brokers 3 --partitions --wait --timeout %v",
		configPath, waitLimit)
	if out, err := d.machine(1).command(line).CombinedOutput(); err != nil {
		d.Fatalf("the cluster is not whole: %v\n%s", err, out)
	}
}
