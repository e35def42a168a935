package kafka.server;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.stream.Stream;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.metadata.RemoveTopicRecord;
import org.apache.kafka.common.metadata.TopicRecord;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.metadata.MetadataRecordSerde;
import org.apache.kafka.raft.FileQuorumStateStore;
import org.apache.kafka.raft.LeaderAndEpoch;
import org.apache.kafka.server.common.OffsetAndEpoch;
import org.apache.kafka.snapshot.FileRawSnapshotReader;
import org.apache.kafka.snapshot.SnapshotPath;
import org.apache.kafka.snapshot.Snapshots;

/** Reads the files of a running controller with Kafka's decoders. Unlike a request, that needs no credentials. */
final class MetadataDirectory {
    private final Path partition;

    MetadataDirectory(String metadataLogDir) {
        partition = Path.of(metadataLogDir, "__cluster_metadata-0");
    }

    LeaderAndEpoch leaderAndEpoch() {
        return new FileQuorumStateStore(partition.resolve("quorum-state").toFile()).readElectionState()
            .map(state -> new LeaderAndEpoch(state.optionalLeaderId(), state.epoch()))
            .orElse(new LeaderAndEpoch(OptionalInt.empty(), 0));
    }

    long endOffset() {
        return batches().stream().mapToLong(RecordBatch::nextOffset).max().orElse(0);
    }

    /** The snapshot at offset 0 does not count, because the kit has written it. */
    Optional<OffsetAndEpoch> latestSnapshotId() {
        return files(".checkpoint").stream()
            .flatMap(file -> Snapshots.parse(file).stream())
            .map(SnapshotPath::snapshotId)
            .filter(id -> id.offset() > 0)
            .max(Comparator.naturalOrder());
    }

    Optional<FileRawSnapshotReader> latestSnapshot() {
        return latestSnapshotId().map(id -> FileRawSnapshotReader.open(partition, id));
    }

    /** Returns the ids by name. It ignores snapshots, because no test runs long enough for a segment to expire. */
    Map<String, Uuid> topicIds() {
        Map<String, Uuid> ids = new HashMap<>();
        for (RecordBatch batch : batches()) {
            if (batch.isControlBatch()) {
                continue;
            }
            for (Record record : batch) {
                ByteBufferAccessor value = new ByteBufferAccessor(record.value());
                ApiMessage message = MetadataRecordSerde.INSTANCE.read(value, record.valueSize()).message();
                if (message instanceof TopicRecord topic) {
                    ids.put(topic.name(), topic.topicId());
                } else if (message instanceof RemoveTopicRecord removal) {
                    ids.values().remove(removal.topicId());
                }
            }
        }
        return ids;
    }

    private List<RecordBatch> batches() {
        List<RecordBatch> batches = new ArrayList<>();
        try {
            for (Path segment : files(".log")) {
                MemoryRecords.readableRecords(ByteBuffer.wrap(Files.readAllBytes(segment))).batches()
                    .forEach(batches::add);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return batches;
    }

    private List<Path> files(String suffix) {
        try (Stream<Path> files = Files.list(partition)) {
            return files.filter(file -> file.toString().endsWith(suffix)).sorted().toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
