package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/internal/testing/tier"
)

const (
	adminLogin = `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="secret"`
	saslClient = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=" + adminLogin + ";\n"
)

// healthyCluster is a cluster of combined nodes that advertise their listed addresses.
type healthyCluster struct {
	voters                          int
	release                         string
	dynamic, secured, throughBroker bool
}

func healthyClusters() (all []healthyCluster) {
	for _, voters := range []int{1, 3} {
		for _, release := range []string{"3.6", "3.9", "4.3"} {
			for i := range 8 {
				all = append(all, healthyCluster{voters, release, i&1 != 0, i&2 != 0, i&4 != 0})
			}
		}
	}
	return all
}

func (c healthyCluster) start(t *testing.T, q *realQuorum) {
	for _, v := range q.voters {
		protocol := "PLAINTEXT"
		if c.secured {
			protocol = "SASL_PLAINTEXT"
			v.configure("sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.controller.protocol=PLAIN",
				"sasl.mechanism.inter.broker.protocol=PLAIN",
				"listener.name.controller.plain.sasl.jaas.config="+adminLogin+` user_admin="secret";`,
				"listener.name.broker.plain.sasl.jaas.config="+adminLogin+` user_admin="secret";`)
		}
		v.configure("process.roles=broker,controller", "listeners=CONTROLLER://:9093,BROKER://:9092",
			"advertised.listeners=CONTROLLER://"+v.address+",BROKER://"+v.machine+":9092",
			"inter.broker.listener.name=BROKER", "controller.quorum.bootstrap.servers=",
			"listener.security.protocol.map=CONTROLLER:"+protocol+",BROKER:"+protocol)
	}
	version, err := features.ParseVersion(c.release, false)
	must(t, err)
	if c.dynamic {
		q.formatDynamic(version)
	} else {
		q.format(version)
	}
	q.startAll()
}

func (c healthyCluster) run(q *realQuorum, route, command string) outcome {
	settings := ""
	if c.secured {
		settings = saslClient
	}
	return callThrough(q.t, q.voters[0].dial, program, settings, route+" "+command)
}

// missing returns the features that are below the levels of the newest release.
func (c healthyCluster) missing(q *realQuorum) (names []string) {
	got := c.run(q, "--bootstrap-server kafka1:9092", "plan --json")
	var plan struct{ Features []features.Level }
	must(q.t, json.Unmarshal([]byte(got.stdout), &plan))
	for _, l := range features.Mapping(features.LatestKafka) {
		if !slices.Contains(plan.Features, l) {
			names = append(names, l.Name)
		}
	}
	return names
}

// The line of Kafka's upgrade guide reaches all levels, unless the client cannot see the addresses of static voters.
func TestHealthyClusterNeedsOneCommand(t *testing.T) {
	tier.Long(t)
	guide := fmt.Sprint("upgrade --release-version ", features.NewestRelease())
	for _, c := range healthyClusters() {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			t.Parallel()
			entries := threeMachines[:c.voters]
			withShippedVoters(t, entries, entries, func(t *testing.T, q *realQuorum) {
				c.start(t, q)
				controllers := "--bootstrap-controller " + strings.Join(entries, ",")
				route := controllers
				if c.throughBroker {
					route = "--bootstrap-server kafka1:9092"
				}
				got := c.run(q, route, guide)
				if c.release == "3.6" && !c.throughBroker { // as with Kafka, controllers serve no client yet
					got.require(t, 1, "--bootstrap-server")
					return
				}
				if c.secured && c.throughBroker && !c.dynamic {
					got.require(t, 0, "metadata.version was upgraded", "\nkraft.version was left out.\n", controllers)
					if missing := c.missing(q); !slices.Equal(missing, []string{features.KRaftVersionName}) {
						t.Fatalf("%v are missing after %+v", missing, got)
					}
					got = c.run(q, controllers, guide)
				}
				got.require(t, 0)
				if missing := c.missing(q); missing != nil || strings.Contains(got.stdout+got.stderr, "left out") {
					t.Errorf("%v are missing after %+v", missing, got)
				}
			})
		})
	}
}
