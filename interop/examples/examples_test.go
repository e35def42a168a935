//go:build interop && linux

package examples

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v3"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/testing/cluster"
	"kstorage/interop/examples/recipes"
	"kstorage/interop/sweep"
)

// traffic is a client of one topic.
type traffic struct {
	*host
	topic    string
	options  []kgo.Opt
	produced []string // the records that the cluster must have
	rounds   int
}

func newTraffic(h *host, address string, options ...kgo.Opt) *traffic {
	return &traffic{host: h, topic: "orders", options: append(options,
		kgo.SeedBrokers(address), kgo.AllowAutoTopicCreation(), kgo.MetadataMinAge(100*time.Millisecond))}
}

// check produces a record. Then a new consumer group must read all records, which needs __consumer_offsets.
func (r *traffic) check(record string) {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), cluster.Timeout)
	defer cancel()
	producer, err := kgo.NewClient(append(r.options, kgo.UnknownTopicRetries(-1))...)
	r.must(err)
	defer producer.Close()
	r.must(producer.ProduceSync(ctx, &kgo.Record{Topic: r.topic, Value: []byte(record)}).FirstErr())
	r.produced = append(r.produced, record)
	r.rounds++
	consumer, err := kgo.NewClient(append(r.options, kgo.ConsumeTopics(r.topic), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.ConsumerGroup(fmt.Sprint(r.topic, r.rounds)))...)
	r.must(err)
	defer consumer.Close()
	var consumed []string
	for !slices.Contains(consumed, record) && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { consumed = append(consumed, string(r.Value)) })
	}
	if !slices.Equal(consumed, r.produced) {
		r.Fatalf("consumed %q, want %q", consumed, r.produced)
	}
	r.Logf("consumed %q", consumed)
}

// electPreferredLeaders follows docs/replace-a-disk.md. A partition whose only replica was on a lost disk may stay
// without a leader until an election.
func (r *traffic) electPreferredLeaders() {
	r.Helper()
	client, err := kgo.NewClient(r.options...)
	r.must(err)
	defer client.Close()
	r.must(cluster.Poll(200*time.Millisecond, func(ctx context.Context) error {
		response, err := kmsg.NewPtrElectLeadersRequest().RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(errorcode.Of(response)) // it leaves out the partitions that need no election
	}))
}

// requireDefaults checks the replicas and min.insync.replicas of the topic that check has created by producing, and of
// one that an admin client creates without any choices.
func (r *traffic) requireDefaults(replicas int, minInSync string) {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), cluster.Timeout)
	defer cancel()
	client, err := kgo.NewClient(r.options...)
	r.must(err)
	defer client.Close()
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "defaults", NumPartitions: -1, ReplicationFactor: -1}}
	created, err := create.RequestWith(ctx, client)
	r.must(err)
	r.must(kerr.ErrorForCode(created.Topics[0].ErrorCode))
	for _, topic := range []string{r.topic, "defaults"} {
		got := ""
		r.must(cluster.Poll(100*time.Millisecond, func(context.Context) (err error) {
			got, err = describeDefaults(ctx, client, topic)
			return err
		}))
		if want := fmt.Sprintf("%d replicas, at least %s in sync", replicas, minInSync); got != want {
			r.Errorf("the topic %s has %s, want %s", topic, got, want)
		}
	}
}

func describeDefaults(ctx context.Context, client *kgo.Client, topic string) (string, error) {
	metadata := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
	described, err := metadata.RequestWith(ctx, client)
	if err != nil {
		return "", err
	}
	request := kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{"min.insync.replicas"}},
	}}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return "", err
	}
	partitions := described.Topics[0].Partitions
	configs := response.Resources[0].Configs
	if len(partitions) == 0 || len(configs) == 0 {
		return "", errors.New("the broker does not know the topic yet")
	}
	return fmt.Sprintf("%d replicas, at least %s in sync", len(partitions[0].Replicas), *configs[0].Value), nil
}

// requireVoters checks the output of kstorage status: these nodes are up, and no others are voters.
func requireVoters(t *testing.T, status string, ids ...string) {
	t.Helper()
	lastTable := status[max(strings.LastIndex(status, "\nNODE "), 0):]
	var got []string
	for _, row := range regexp.MustCompile(`(?m)^(\d+) +voter +(\w+)`).FindAllStringSubmatch(lastTable, -1) {
		got = append(got, strings.TrimSuffix(strings.Join(row[1:], " "), " up"))
	}
	slices.Sort(got)
	if !slices.Equal(got, ids) {
		t.Fatalf("the voters are %q, want %q:\n%s", got, ids, status)
	}
}

func TestCompose(t *testing.T) {
	if ranInNamespaces(t) {
		return
	}
	d := newDocker(newHost(t))
	page := d.blocks("Docker Compose")
	client := newTraffic(d.host, "localhost:9092")
	d.sh(page[0])
	client.check("first")

	// This also runs format again, beside the running broker.
	requireVoters(t, d.sh(page[1]), "1", "2", "3")
	client.check("after a lost controller volume")

	d.must(d.remove(syscall.SIGKILL, d.names()...))
	d.sh(page[0])
	client.check("after a crash of everything")

	d.sh("docker compose rm --stop --force broker broker-format; docker volume rm kafka_broker")
	d.sh(page[0])
	client.electPreferredLeaders()
	client.produced = nil
	client.check("after a lost broker volume")
}

func (d *docker) useKafkaControllers() {
	d.write("compose.yaml", recipes.WithKafkaControllers(d.read("compose.yaml")))
}

func TestComposeWithKafkaControllers(t *testing.T) {
	if ranInNamespaces(t) {
		return
	}
	d := newDocker(newHost(t))
	d.useKafkaControllers()
	client := newTraffic(d.host, "localhost:9092")
	d.sh("docker compose up --wait")
	client.check("first")

	d.sh(`docker compose rm --stop --force controller-1 controller-1-format; docker volume rm kafka_controller-1
		docker compose up --wait`)
	requireVoters(t, d.sh(`docker run --rm -e KSTORAGE_BOOTSTRAP_CONTROLLER=controller-2:9093,controller-3:9093 \
		kstorage status --voters 3 --wait --timeout 3m`), "1", "2", "3")
	client.check("after a lost controller volume")

	d.must(d.remove(syscall.SIGKILL, d.names()...))
	d.sh("docker compose up --wait")
	client.check("after a crash of everything")
}

func TestGitHubWorkflow(t *testing.T) {
	if ranInNamespaces(t) {
		return
	}
	d := newDocker(newHost(t))
	var workflow struct {
		Jobs map[string]struct{ Steps []struct{ If, Run string } }
	}
	d.must(yaml.Unmarshal([]byte(d.read("github-workflow.yml")), &workflow))
	for run := range 2 {
		out := ""
		for _, step := range workflow.Jobs["test"].Steps {
			if step.Run != "" && step.If != "failure()" {
				out += d.sh(step.Run)
			}
			if run == 1 && strings.Contains(step.Run, "compose up") {
				d.sh(d.blocks("Docker Compose")[1]) // a controller loses its volume
			}
		}
		if !slices.Contains(strings.Split(out, "\n"), "hello") || len(d.containers)+len(d.volumes) > 0 {
			t.Fatalf("the job has consumed no record, or has left %q and %q:\n%s", d.names(), d.volumes, out)
		}
	}
}

func TestKafkaImage(t *testing.T) {
	if ranInNamespaces(t) {
		return
	}
	d := newDocker(newHost(t))
	client := newTraffic(d.host, "localhost:9092")
	for _, record := range []string{"first", "in a new container"} {
		if out := d.sh(d.blocks("Run kstorage in a container of its own")[0]); strings.Contains(out, "WARNING") {
			t.Errorf("format warns:\n%s", out)
		}
		c := d.containers["kafka"]
		d.must(c.process.Await(regexp.MustCompile("Kafka Server started")))
		client.check(record)
		d.sh("docker stop kafka")
	}
}

func TestKubernetes(t *testing.T) {
	if ranInNamespaces(t) {
		return
	}
	k := newKubernetes(newHost(t))
	install := k.blocks("Kubernetes")[0]
	replace := k.blocks("Replace a volume")[0]
	client := newTraffic(k.host, "broker:9092", kgo.Dialer(k.dialAsPod))

	// A controller that waits for an unscheduled peer is alive, but not ready.
	k.pending = []string{"controller-2"}
	k.sh("kubectl apply -f kubernetes.yaml")
	p := k.pods["controller-0"]
	k.must(cluster.Until("the container starts", func() bool { return p.main.Load() != nil }))
	k.must(p.main.Load().process.Await(regexp.MustCompile("controller-1.controller:9093 is empty")))
	probes := p.spec.Containers[0]
	k.must(p.main.Load().await(func() error { return probes.LivenessProbe.check(p.ip) }))
	if probes.ReadinessProbe.check(p.ip) == nil {
		t.Fatal("controller-0 is ready without a cluster")
	}
	k.pending = nil
	k.sh(install)
	k.must(k.awaitReady(""))
	client.check("first")
	client.requireDefaults(3, "2")

	k.sh(install)
	requireVoters(t, k.sh(replace), "0", "1", "2")
	client.check("after a lost controller volume")

	k.sh(strings.ReplaceAll(replace, "controller-0", "broker-0"))
	k.must(k.awaitReady(""))
	client.check("after a lost broker volume")

	scale := k.blocks("Scale the controllers")
	for range 2 { // the second time, the node ids have been used before
		k.edit("kubernetes.yaml", "replicas: 3", "replicas: 5")
		requireVoters(t, k.sh(scale[0]), "0", "1", "2", "3", "4")
		k.edit("kubernetes.yaml", "replicas: 5", "replicas: 3")
		k.sh(scale[1])
		requireVoters(t, k.sh("kubectl exec controller-0 -- kstorage status --partitions --wait"), "0", "1", "2")
		for _, id := range []string{"3", "4"} {
			var out strings.Builder
			err := k.run(strings.Fields("exec controller-0 -- kstorage unregister --dry-run "+id), nil, combined(&out))
			if err == nil || !strings.Contains(out.String(), "not registered") {
				t.Fatalf("controller %s is still registered: %v\n%s", id, err, &out)
			}
		}
	}
	k.edit("kubernetes.yaml", "replicas: 3 # Kafka", "replicas: 4 # Kafka")
	k.sh(strings.Replace(install, "=3", "=4", 1))
	k.edit("kubernetes.yaml", "replicas: 4", "replicas: 3")
	k.sh(install + k.blocks("Scale the brokers")[0])
	client.check("after scaling")

	// All pods get new addresses, and one controller comes back without its volume.
	k.killAll()
	k.sh("kubectl delete pvc data-controller-2")
	k.sh(install)
	requireVoters(t, k.sh("kubectl exec controller-0 -- kstorage status --voters 3 --partitions --wait --timeout 3m"),
		"0", "1", "2")
	client.check("after a crash of everything")
}

var expiredSession = regexp.MustCompile(`Broker fenced.*session`)

// Each new pod has a new address, and the JVMs of the brokers cache the old one for 30 seconds.
func TestKubernetesUpdate(t *testing.T) {
	sweep.Only(t)
	if ranInNamespaces(t) {
		return
	}
	k := newKubernetes(newHost(t))
	client := newTraffic(k.host, "broker:9092", kgo.Dialer(k.dialAsPod))
	k.sh(k.blocks("Kubernetes")[0])
	client.check("first")
	client.requireDefaults(3, "2")

	before := maps.Clone(k.pods)
	k.delayReadiness = true
	k.sh(k.blocks("Update the pods")[0])
	for name, p := range before {
		if k.pods[name] == p {
			t.Errorf("%s was not replaced", name)
		}
	}
	requireVoters(t, k.sh("kubectl exec controller-0 -- kstorage status --partitions --wait"), "0", "1", "2")
	client.check("after the update")
	for _, p := range k.logs {
		if log, _ := p.Read(); expiredSession.Match(log) {
			t.Error(p.Fault("has fenced a running broker"))
		}
	}
}
