//go:build bench && linux

package main

import (
	"errors"
	"fmt"
	"log"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"kstorage/internal/testing/cluster"
)

const (
	brokerKills       = 5
	controllerFreezes = 3
	producerWarmUp    = 10_000 // requests to the controllers

	// killInterval exceeds broker.session.timeout.ms, in which kstorage fences at most one broker early.
	killInterval = 11 * time.Second
)

// measureProducer measures how long faults delay a Java producer on three Kafka brokers. Only the controllers differ.
func measureProducer(l *lab) ([]*figure, error) {
	all, err := startContest(l.newCluster, ours, kafka)
	if err != nil {
		return nil, err
	}
	defer all.close()
	var stalls figures
	live := map[system]*liveCluster{}
	for _, c := range all {
		live[c.system] = &liveCluster{contestant: c, figures: &stalls}
		defer live[c.system].stopProducer()
	}
	if err := all.each(func(c *contestant) error { return live[c.system].start(l) }); err != nil {
		return nil, err
	}
	for _, step := range []struct {
		rounds int
		run    func(*liveCluster) error
	}{
		{brokerKills, (*liveCluster).killBroker},
		{controllerFreezes, (*liveCluster).freezeController},
		{1, (*liveCluster).freezeBroker},
		{1, (*liveCluster).verify},
	} {
		err := all.inTurn(step.rounds, func(c *contestant) error { return live[c.system].whileProducing(step.run) })
		if err != nil {
			return stalls, err
		}
	}
	return stalls, nil
}

// liveCluster is controllers, Kafka brokers and Producer.java.
type liveCluster struct {
	*contestant
	producer *node
	figures  *figures

	kills    int
	lastKill time.Time
}

func (c *liveCluster) add(name string, target, millis float64) {
	c.figures.add(c.system, millis, figure{name: name, unit: "ms", rivals: []rival{{kafka, target}}})
}

func (c *liveCluster) start(l *lab) error {
	if err := c.startBrokers(l); err != nil {
		return err
	}
	if err := c.startProducer(l); err != nil {
		return err
	}
	if _, err := c.ask("pause"); err != nil {
		return err
	}
	c.lastKill = time.Now() // delays the first kill like the later ones
	if err := c.findLeader(); err != nil {
		return err
	}
	return l.warmUpCommits(c.contestant, producerWarmUp)
}

// whileProducing runs a step, and waits until the cluster has recovered from it.
func (c *liveCluster) whileProducing(step func(*liveCluster) error) error {
	if _, err := c.ask("resume"); err != nil {
		return err
	}
	if err := step(c); err != nil {
		return err
	}
	if _, err := c.ask("settle"); err != nil {
		return err
	}
	_, err := c.ask("pause")
	return err
}

func (c *liveCluster) startBrokers(l *lab) error {
	var quorum cluster.Quorum
	for _, n := range c.nodes {
		quorum = append(quorum, n.Node)
	}
	for i := range 3 {
		b := &node{Node: quorum.NewBroker(firstBroker + i), command: l.commands[kafka]}
		c.brokers = append(c.brokers, b)
		b.Address = brokerAddress()
		if err := b.Configure("listeners=PLAINTEXT://" + b.Address); err != nil {
			return err
		}
		if out, err := l.storage(ours, "format", "-c", b.Config(), "--cluster-id", clusterID).CombinedOutput(); err != nil {
			return fmt.Errorf("format broker %d: %w\n%s", b.ID, err, out)
		}
		if err := b.start(); err != nil {
			return err
		}
	}
	return nil
}

func (c *liveCluster) startProducer(l *lab) error {
	var addresses []string
	for _, b := range c.brokers {
		addresses = append(addresses, b.Address)
	}
	c.producer = &node{Node: &cluster.Node{Dir: l.scratch}, takesOrders: true, command: func(string) *exec.Cmd {
		return l.java([]string{"-Xmx256M"}, "error", "bench/Producer.java", strings.Join(addresses, ","))
	}}
	return c.producer.start()
}

func (c *liveCluster) stopProducer() {
	if c.producer != nil {
		c.producer.Kill()
	}
}

// ask runs a command of Producer.java.
func (c *liveCluster) ask(command string) (result float64, err error) {
	if err = c.producer.orders.Encode(command); err == nil {
		err = c.producer.results.Decode(&result)
	}
	if err != nil {
		return 0, fmt.Errorf("producer: %s: %w; the end of its log:\n%s", command, err, c.producer.logTail())
	}
	return result, nil
}

// measureWait causes a fault, and records the longest wait for an acknowledgement until all partitions take writes.
func (c *liveCluster) measureWait(name string, target float64, fault func() error) error {
	if _, err := c.ask("longest"); err != nil { // earlier waits do not count
		return err
	}
	if err := fault(); err != nil {
		return err
	}
	millis, err := c.ask("longest")
	if err == nil {
		c.add(name, target, millis)
	}
	return err
}

// killBroker follows "settle", so all three replicas are in sync. kstorage fences a broker early only then.
func (c *liveCluster) killBroker() error {
	b := c.brokers[c.kills%len(c.brokers)]
	time.Sleep(time.Until(c.lastKill.Add(killInterval)))
	err := c.measureWait("longest stall of a producer after a broker crashes", 20, func() error {
		c.kills, c.lastKill = c.kills+1, time.Now()
		return b.Crash()
	})
	if err != nil {
		return err
	}
	return b.start()
}

func (c *liveCluster) freezeBroker() error {
	b := c.brokers[0]
	err := c.measureWait("longest stall of a producer after a broker freezes", 0, func() error {
		return b.Signal(syscall.SIGSTOP)
	})
	return errors.Join(err, b.Signal(syscall.SIGCONT))
}

func (c *liveCluster) freezeController() error {
	leader, err := caughtUp(c.nodes)
	if err != nil {
		return err
	}
	err = c.measureWait("longest stall of a producer after a controller freezes", 0, func() error {
		began := time.Now()
		if err := leader.Signal(syscall.SIGSTOP); err != nil {
			return err
		}
		_, at, err := firstLeader(without(c.nodes, leader))
		if err == nil {
			c.add("failover, frozen controller", 0, milliseconds(at.Sub(began)))
		}
		return err
	})
	return errors.Join(err, leader.Signal(syscall.SIGCONT))
}

func (c *liveCluster) verify() error {
	count, err := c.ask("verify")
	if err == nil {
		log.Printf("a consumer has read all %.0f acknowledged records", count)
	}
	return err
}
