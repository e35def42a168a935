import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.StringJoiner;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.InvalidReplicationFactorException;
import org.apache.kafka.metadata.placement.ClusterDescriber;
import org.apache.kafka.metadata.placement.PlacementSpec;
import org.apache.kafka.metadata.placement.StripedReplicaPlacer;
import org.apache.kafka.metadata.placement.UsableBroker;

/**
 * Prints where Kafka's StripedReplicaPlacer puts replicas: random seed, brokers (id, rack, "!" if fenced),
 * partitions, replicas, and the brokers of each partition or the error. Each line has two topics for one seed.
 * Racks have one letter, so that their order in Kafka's hash map is that of their names.
 *
 *   java -cp 'kafka/libs/*' Record.java > placements-4.4.0.tsv
 */
public class Record {
    public static void main(String[] args) {
        Random random = new Random(1);
        for (int seed = 0; seed < 300; seed++) {
            int racks = random.nextInt(5);
            int fenced = seed % 10 == 0 ? 8 : random.nextInt(5);
            List<Integer> ids = new ArrayList<>();
            for (int id = 0; id < 20; id++) {
                ids.add(id);
            }
            Collections.shuffle(ids, random);
            List<UsableBroker> brokers = new ArrayList<>();
            StringJoiner shown = new StringJoiner(" ");
            for (int id : ids.subList(0, random.nextInt(seed % 4 == 0 ? 18 : 8))) {
                int r = random.nextInt(racks + 1);
                String rack = r == 0 ? "" : String.valueOf((char) ('a' + r - 1));
                boolean isFenced = random.nextInt(8) < fenced;
                brokers.add(new UsableBroker(id, rack.isEmpty() ? Optional.empty() : Optional.of(rack), isFenced));
                shown.add(id + rack + (isFenced ? "!" : ""));
            }
            int partitions = 1 + random.nextInt(12);
            int replicas = seed % 10 == 1 ? random.nextInt(9) : 1 + random.nextInt(Math.min(5, brokers.size() + 1));
            StripedReplicaPlacer placer = new StripedReplicaPlacer(new Random(seed));
            String first = place(placer, partitions, replicas, brokers);
            String second = place(placer, partitions, replicas, brokers);
            System.out.println(String.join("\t",
                "" + seed, shown.toString(), "" + partitions, "" + replicas, first, second));
        }
    }

    static String place(StripedReplicaPlacer placer, int partitions, int replicas, List<UsableBroker> brokers) {
        ClusterDescriber cluster = new ClusterDescriber() {
            public Iterator<UsableBroker> usableBrokers() {
                return brokers.iterator();
            }

            public Uuid defaultDir(int broker) {
                return Uuid.ZERO_UUID;
            }
        };
        try {
            StringJoiner lists = new StringJoiner(" ");
            for (var p : placer.place(new PlacementSpec(0, partitions, (short) replicas), cluster).assignments()) {
                StringJoiner list = new StringJoiner(",");
                p.replicas().forEach(b -> list.add("" + b));
                lists.add(list.toString());
            }
            return lists.toString();
        } catch (InvalidReplicationFactorException e) {
            return e.getMessage();
        }
    }
}
