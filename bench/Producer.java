import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.time.Instant;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.IntegerDeserializer;
import org.apache.kafka.common.serialization.IntegerSerializer;

/**
 * A producer with default settings that sends consecutive numbers, 100 a second, to the partitions of a topic in turn.
 * It reads a command from each line, as a JSON string, and responds with a number. Any failure ends the process.
 */
public class Producer {
    static final String TOPIC = "numbers";
    static final int BROKERS = 3;
    static final List<TopicPartition> PARTITIONS =
        IntStream.range(0, BROKERS).mapToObj(p -> new TopicPartition(TOPIC, p)).toList();

    final Map<String, Object> config;
    final Admin admin;
    final AtomicInteger sent = new AtomicInteger();
    final ConcurrentSkipListSet<Integer> unacknowledged = new ConcurrentSkipListSet<>();
    final AtomicLong longestNanos = new AtomicLong();
    volatile boolean paused;

    Producer(String servers) {
        config = Map.of("bootstrap.servers", servers);
        admin = Admin.create(config);
    }

    public static void main(String[] args) {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> fail(e));
        try {
            new Producer(args[0]).serve();
        } catch (Exception e) {
            fail(e);
        }
        System.exit(0);
    }

    static void fail(Throwable e) {
        e.printStackTrace();
        Runtime.getRuntime().halt(1);
    }

    void serve() throws Exception {
        await("all brokers", () -> admin.describeCluster().nodes().get().size() == BROKERS);
        var topic = new NewTopic(TOPIC, PARTITIONS.size(), (short) BROKERS).configs(Map.of("min.insync.replicas", "2"));
        admin.createTopics(List.of(topic)).all().get();
        settle();
        new Thread(this::produce).start();
        var in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            System.out.println(switch (line.replace("\"", "")) {
                case "settle" -> settle();
                case "pause" -> pause();
                case "resume" -> resume();
                case "longest" -> longest();
                case "verify" -> verify();
                default -> throw new IllegalArgumentException("unknown command " + line);
            });
        }
    }

    void produce() {
        var producer = new KafkaProducer<>(config, new IntegerSerializer(), new IntegerSerializer());
        while (true) {
            LockSupport.parkNanos(10_000_000);
            if (paused) {
                continue;
            }
            int number = sent.get();
            long began = System.nanoTime();
            unacknowledged.add(number);
            producer.send(new ProducerRecord<>(TOPIC, number % PARTITIONS.size(), null, number), (metadata, e) -> {
                if (e != null) {
                    fail(e);
                }
                longestNanos.accumulateAndGet(System.nanoTime() - began, Math::max);
                unacknowledged.remove(number);
            });
            sent.incrementAndGet();
        }
    }

    int pause() {
        paused = true;
        return 0;
    }

    /** Sends records again. The first ones warm up a broker that has restarted. */
    int resume() throws Exception {
        paused = false;
        return drain(200);
    }

    /** Waits until all replicas are in sync, and each broker leads a partition. */
    int settle() throws Exception {
        await("full ISRs and preferred leaders", () -> {
            var all = admin.describeTopics(List.of(TOPIC)).allTopicNames().get().get(TOPIC).partitions();
            if (all.stream().anyMatch(p -> p.isr().size() < BROKERS || p.leader() == null)) {
                return false;
            }
            if (all.stream().map(p -> p.leader().id()).distinct().count() == BROKERS) {
                return true;
            }
            admin.electLeaders(ElectionType.PREFERRED, Set.copyOf(PARTITIONS)).partitions().get();
            return false;
        });
        return 0;
    }

    /** Waits until the next count records and all earlier ones are acknowledged, and returns how many there are. */
    int drain(int count) throws Exception {
        int end = sent.get() + count;
        await("acknowledgements", () -> sent.get() >= end && unacknowledged.lower(end) == null);
        return end;
    }

    /** Returns the longest time from a send to its acknowledgement since the last call, in milliseconds. */
    double longest() throws Exception {
        drain(50);
        return longestNanos.getAndSet(0) / 1e6;
    }

    /** Reads every acknowledged record, and returns how many there are. */
    int verify() throws Exception {
        int acknowledged = drain(50);
        var missing = new BitSet();
        missing.set(0, acknowledged);
        try (var consumer = new KafkaConsumer<>(config, new IntegerDeserializer(), new IntegerDeserializer())) {
            consumer.assign(PARTITIONS);
            consumer.seekToBeginning(PARTITIONS);
            for (var deadline = Instant.now().plusSeconds(30); !missing.isEmpty(); ) {
                if (Instant.now().isAfter(deadline)) {
                    throw new IllegalStateException("acknowledged records are lost: " + missing);
                }
                consumer.poll(Duration.ofMillis(100)).forEach(r -> missing.clear(r.value()));
            }
        }
        return acknowledged;
    }

    static void await(String what, Callable<Boolean> done) throws Exception {
        Exception last = null;
        for (var deadline = Instant.now().plusSeconds(120); Instant.now().isBefore(deadline); Thread.sleep(100)) {
            try {
                if (done.call()) {
                    return;
                }
            } catch (ExecutionException e) {
                last = e; // a broker may be starting
            }
        }
        throw new IllegalStateException("timed out waiting for " + what, last);
    }
}
