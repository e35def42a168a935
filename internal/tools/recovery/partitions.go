package recovery

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/config"
	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/tools/election"
)

// This file has what a recovery means for the partitions.

// readCleanShutdown returns the epoch in which the node's broker has shut down cleanly. As in Kafka, all data
// directories must agree on it.
func readCleanShutdown(conf *config.Config) evidence.Value[int64] {
	var epochs []int64
	for _, dir := range conf.LogDirs {
		var file struct {
			BrokerEpoch *int64 `json:"brokerEpoch"`
		}
		content, err := disk.OS.ReadFile(disk.Join(dir, logdir.CleanShutdownName))
		if err != nil || json.Unmarshal(content, &file) != nil || file.BrokerEpoch == nil {
			return evidence.Missing[int64]("%s shows no clean shutdown", dir)
		}
		epochs = append(epochs, *file.BrokerEpoch)
	}
	if len(slices.Compact(epochs)) != 1 {
		return evidence.Missing[int64]("the data directories show different shutdowns")
	}
	return evidence.Of(epochs[0])
}

// withoutLosses returns the image of the recovery. missing has the replicas that the node self lacks.
func (p *Plan) withoutLosses(image *metadata.Image, self int32, missing map[partitionID]string) *metadata.Image {
	// Unless they are fenced, the lost brokers would lead partitions until their sessions expire.
	image = controller.Without(image, p.Lost)
	if len(missing) > 0 {
		image = controller.Without(image, []int32{self})
	}
	if len(missing) == 0 && len(p.LostDisks) == 0 {
		return image
	}
	return controller.WithoutReplicas(image, func(topic uuid.UUID, partition, broker int32) bool {
		isMissing := broker == self && missing[partitionID{topic, partition}] != ""
		return isMissing || slices.Contains(p.LostDisks, broker)
	})
}

// lostDisks returns the brokers that are known to have no replicas any more.
func (o Options) lostDisks(image *metadata.Image) []int32 {
	ids := slices.Clone(o.LostDisks)
	if o.hasLostReplicas(image) {
		ids = append(ids, o.self())
	}
	return registered(ids, image)
}

func registered(ids []int32, image *metadata.Image) []int32 {
	brokers := slices.Compact(slices.Sorted(slices.Values(ids)))
	return slices.DeleteFunc(brokers, func(id int32) bool { return image.Broker(id) == nil })
}

// offlineAfterStart returns the names of the partitions that have no leader once the recovered node runs again. A
// combined node that was killed is no longer trusted, so partitions that it leads in the image may be among them.
func offlineAfterStart(image *metadata.Image, o Options) (names []string) {
	if b := image.Broker(o.self()); b != nil && o.IsBroker {
		epoch, isClean := o.CleanShutdown.Get()
		image = controller.Restarted(image, b.ID, !isClean || epoch != b.Epoch)
	}
	for topic := range image.AllTopics() {
		for p := range image.Partitions(topic.ID) {
			if p.Leader == metadata.NoLeader {
				names = append(names, fmt.Sprintf("%s-%d", topic.Name, p.ID))
			}
		}
	}
	return names
}

// stopRestartedStep comes before the start of the controller. It leaves the condition to the operator, because a
// silent broker may also have run all the time, or be stopped already.
func stopRestartedStep(brokers []int32) Step {
	stop := problem.ForCount(brokers, "Stop broker %s if it has", "Stop each of the brokers %s that has")
	return Step{
		NodeID: brokers[0],
		Text: fmt.Sprintf(stop, problem.IDs(brokers)) + " restarted during the outage, and keep it stopped until a " +
			"later step starts it. Otherwise a replica that has lost its newest records could become a leader.",
	}
}

// electionSteps gives the partitions with a surviving replica a leader. These steps come before a silent or an empty
// broker starts, because it could become the leader with a short log, and the other replicas would truncate theirs.
// lacksVoters is set if the quorum cannot be healthy yet, so that a wait of status would fail.
func (r roster) electionSteps(o Options, image *metadata.Image, offline []string, lacksVoters bool) (steps []Step) {
	hasNoReplicas := func(id int32) bool { return !image.Broker(id).StoresTopics() }
	lost := slices.DeleteFunc(registered(o.declaredLost(), image), hasNoReplicas)
	warning := o.crashWarning(image)
	startsInOrder := len(r.silent) > 0 && (warning != "" || r.needsFirstBroker)
	if len(lost) == 0 && len(offline) == 0 && !startsInOrder {
		return r.startSilentSteps()
	}
	asked := r.cluster
	if len(r.running) > 0 {
		asked = r.brokers
		steps = append(steps, r.awaitRunningStep(o, lacksVoters))
	}

	text := "Before you start another broker, give each partition with a surviving replica a leader: " +
		"follow the steps that this command prints."
	lostDisks := o.lostDisks(image)
	mayHaveData := slices.DeleteFunc(lost, func(id int32) bool { return slices.Contains(lostDisks, id) })
	if len(mayHaveData) > 0 {
		text += fmt.Sprintf(" If it waits for %s, ", problem.Named("broker", mayHaveData)) + problem.ForCount(mayHaveData,
			"and that broker still has its partitions, bring it back with its steps below. Then repeat the command.",
			"bring back those that still have their partitions, with their steps below. "+
				"Bring back one broker at a time, in the order that the command gives, and repeat the command after each.")
	}
	steps = append(steps, Step{NodeID: o.self(), Text: text, Command: election.Command(asked, r.lostDisks).String()})
	if len(r.silent) > 0 {
		steps = append(steps, Step{NodeID: o.self(), Text: "Start the other brokers that have their disks." + warning})
	}
	return steps
}

// startSilentSteps is for a recovery without elections, in which the brokers may start in any order.
func (r roster) startSilentSteps() []Step {
	if len(r.silent) == 0 {
		return nil
	}
	start := problem.ForCount(r.silent, "Start broker %s if it", "Start each of the brokers %s that")
	text := fmt.Sprintf(start, problem.IDs(r.silent)) + " is stopped and has its disks."
	return []Step{{NodeID: r.silent[0], Text: text}}
}

// awaitRunningStep asks the brokers, as the elections do. A controller may still have their old registrations.
func (r roster) awaitRunningStep(o Options, lacksVoters bool) Step {
	const text = "Wait until the running brokers are in service."
	if lacksVoters {
		return Step{NodeID: o.self(), Text: text + " Repeat the next command while it waits for them."}
	}
	return Step{NodeID: o.self(), Text: text, Command: waitCommand(r.brokers, "--brokers", fmt.Sprint(len(r.running)))}
}

// firstBrokerStep starts the broker that the later commands ask. Its wait also shows that the recovered node leads.
func (s *Survey) firstBrokerStep(o Options, image *metadata.Image, r roster) Step {
	text := "Unless a broker runs, start only one broker that has its disks. Choose one whose address is in this " +
		"command. Below metadata.version 3.7-IV0, status and elect work only through a broker."
	if len(r.silent) == 0 && len(r.running) == 0 {
		text += " If all brokers have lost their metadata logs, choose one that still has its partitions if you can, " +
			"and first format it: " + s.formatCommand(shell.FileOfAnyNode()) + " (with that broker's server.properties)."
	}
	return Step{NodeID: o.self(), Text: text + o.crashWarning(image), Command: waitCommand(r.brokers, "--brokers", "1")}
}

// crashWarning returns more sentences for a step after which brokers register, or "". That includes the start of the
// controller, for which restarted brokers may be waiting. A replica can delete records only if it follows another one.
func (o Options) crashWarning(image *metadata.Image) string {
	lostDisks := o.lostDisks(image)
	for _, p := range image.AllPartitions() {
		kept := slices.DeleteFunc(p.Replicas.IDs(), func(broker int32) bool { return slices.Contains(lostDisks, broker) })
		if len(kept) > 1 && !p.NeverLed() {
			return " Warning: " + election.StartWarning + "."
		}
	}
	return ""
}

// checkPartitionsStep is the last step of a recovery.
func (s *Survey) checkPartitionsStep(o Options, image *metadata.Image, voters []peer, cluster shell.Target) Step {
	text := "Wait until all partitions are in sync. Large ones may need a longer --timeout."
	isVoter := func(id int32) bool {
		return id == o.self() || slices.ContainsFunc(voters, func(p peer) bool { return p.nodeID == id })
	}
	if brokers := slices.DeleteFunc(registered(o.declaredLost(), image), isVoter); len(brokers) > 0 {
		options := "--auto"
		if !s.controllersServeTools() {
			options = "--auto and --cluster-id"
		}
		text = fmt.Sprintf("Format the new disks of %s with %s, and start these nodes. ",
			problem.Named("broker", brokers), options) + text
	}
	return Step{NodeID: o.self(), Text: text, Command: waitCommand(cluster, "--partitions")}
}
