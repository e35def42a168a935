package lifecycle

import (
	"fmt"

	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
)

// ReplicasProblem explains that the cluster has assigned replicas to a kstorage broker. keepsRunning and config are
// those of BrokerConfig.
func ReplicasProblem(id int32, replicas int, keepsRunning bool, config shell.Target) *problem.Problem {
	const reassign = "move its partitions to other brokers with kafka-reassign-partitions.sh"
	p := &problem.Problem{
		What: fmt.Sprintf("broker %d has replicas of %s, but a kstorage node cannot store topics",
			id, problem.Counted(replicas, "partition")),
		Fix: "run Apache Kafka as this broker, or first " + reassign,
	}
	if keepsRunning {
		p.What += ", so that broker stays fenced"
		p.Fix = reassign + "; then set process.roles=controller, remove the broker's listeners, and restart the node; " +
			"then run: " + config.Kstorage("unregister", "--broker-only", fmt.Sprint(id)).String()
	}
	return p
}

// checkReplicas is for a broker that has caught up. It returns why the node must stop, or warns when the broker gets
// its first replica.
func (b *Broker) checkReplicas(replicas int) error {
	isFirst := replicas > 0 && !b.hadReplicas
	b.hadReplicas = replicas > 0
	if !isFirst {
		return nil
	}
	p := ReplicasProblem(b.Registration.BrokerID, replicas, b.KeepsRunning, b.Config)
	if !b.KeepsRunning {
		return p
	}
	b.log.Warn("Some partitions lack a replica: "+p.What, "fix", p.Fix)
	return nil
}
