import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.StringReader;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import kafka.network.RequestChannel;
import kafka.server.BrokerConfigHandler;
import kafka.server.ControllerApis;
import kafka.server.ControllerConfigurationValidator;
import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import kafka.server.metadata.DynamicConfigPublisher;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.memory.MemoryPool;
import org.apache.kafka.common.message.ApiMessageType;
import org.apache.kafka.common.message.ApiMessageType.ListenerType;
import org.apache.kafka.common.metadata.BeginTransactionRecord;
import org.apache.kafka.common.metadata.EndTransactionRecord;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.network.ClientInformation;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.EnvelopeResponse;
import org.apache.kafka.common.requests.RequestContext;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.controller.QuorumController;
import org.apache.kafka.controller.QuorumFeatures;
import org.apache.kafka.controller.Sessions;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.image.loader.LogDeltaManifest;
import org.apache.kafka.image.publisher.ControllerRegistrationsPublisher;
import org.apache.kafka.image.publisher.MetadataPublisher;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.metadata.MetadataRecordSerde;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.metadata.placement.StripedReplicaPlacer;
import org.apache.kafka.metadata.publisher.AclPublisher;
import org.apache.kafka.network.Request;
import org.apache.kafka.network.metrics.RequestChannelMetrics;
import org.apache.kafka.raft.Batch;
import org.apache.kafka.raft.LeaderAndEpoch;
import org.apache.kafka.raft.RaftClient;
import org.apache.kafka.raft.RaftLog;
import org.apache.kafka.raft.RaftManager;
import org.apache.kafka.raft.internals.MemoryBatchReader;
import org.apache.kafka.server.SimpleApiVersionManager;
import org.apache.kafka.server.authorizer.Authorizer;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.apache.kafka.server.common.KRaftVersion;
import org.apache.kafka.server.common.OffsetAndEpoch;
import org.apache.kafka.server.common.RequestLocal;
import org.apache.kafka.server.common.serialization.RecordSerde;
import org.apache.kafka.server.config.ConfigType;
import org.apache.kafka.server.fault.FaultHandler;
import org.apache.kafka.server.quota.QuotaFactory;
import org.apache.kafka.snapshot.SnapshotWriter;
import scala.Option;
import scala.collection.immutable.Map.Map1;

/**
 * Apache Kafka's active controller in this process: QuorumController behind ControllerApis, as a controller node has
 * them. Its log is a list in memory that commits at once, and its clock moves only on command. The random source that
 * places replicas is seeded for each request, with the end offset of the log.
 *
 * <p>Commands come on standard input, and each one gets a reply on standard output. Numbers are big endian. "bytes" and
 * "text" are their length in 4 bytes and that many bytes; "list" is a count in 4 bytes and that many "bytes".
 *
 * <pre>
 * 0 start    time in milliseconds (8), text: the node's properties, list: the records with which the cluster begins
 * 1 time     time in milliseconds (8), a broker whose session may have ended (4; 0 for none)
 * 2 request  bytes: what a client sends, without the size in front
 * 3 failover time in milliseconds (8): the controller resigns and becomes active again
 * </pre>
 *
 * The reply is bytes, namely the response with its header (none if there is none, or if the connection is closed), and
 * a list of the records that were appended since the last reply, as the log has them.
 */
public final class ControllerHost {
    private static final long LIMIT_SECONDS = 60;
    private static final FaultHandler FAULTS = (message, cause) -> {
        System.err.println(message);
        if (cause != null) {
            cause.printStackTrace();
        }
        return new RuntimeException(message, cause);
    };

    private static volatile long now;
    private static final Time CLOCK = new Time() {
        @Override
        public long milliseconds() {
            return now;
        }

        @Override
        public long nanoseconds() {
            return TimeUnit.MILLISECONDS.toNanos(now);
        }

        @Override
        public void sleep(long millis) {
            throw new IllegalStateException("the controller sleeps");
        }
    };

    public static void main(String[] args) {
        try {
            serve();
        } catch (Throwable e) {
            e.printStackTrace();
            Runtime.getRuntime().halt(1); // other threads would keep the JVM alive
        }
        Runtime.getRuntime().halt(0);
    }

    private static void serve() throws Exception {
        DataInputStream in = new DataInputStream(new BufferedInputStream(System.in));
        DataOutputStream out = new DataOutputStream(new BufferedOutputStream(System.out));
        System.setOut(System.err);
        ControllerHost host = null;
        while (true) {
            int command;
            try {
                command = in.readByte();
            } catch (EOFException e) {
                return;
            }
            byte[] response = {};
            switch (command) {
                case 0 -> {
                    if (host != null) {
                        host.close();
                    }
                    now = in.readLong();
                    host = new ControllerHost(readBytes(in), readList(in));
                }
                case 1 -> {
                    now = in.readLong();
                    int broker = in.readInt();
                    host.settle();
                    if (broker != 0) {
                        Sessions.look(host.controller, broker).get(LIMIT_SECONDS, TimeUnit.SECONDS);
                    }
                }
                case 2 -> response = host.request(new String(readBytes(in), StandardCharsets.UTF_8), readBytes(in));
                case 3 -> {
                    now = in.readLong();
                    host.log.elect();
                    host.settle();
                    host.settle();
                }
                default -> throw new IOException("command " + command);
            }
            writeBytes(out, response);
            List<byte[]> records = host.log.takeNew();
            out.writeInt(records.size());
            for (byte[] record : records) {
                writeBytes(out, record);
            }
            out.flush();
        }
    }

    private static byte[] readBytes(DataInputStream in) throws IOException {
        return in.readNBytes(in.readInt());
    }

    private static List<byte[]> readList(DataInputStream in) throws IOException {
        List<byte[]> list = new ArrayList<>();
        for (int n = in.readInt(); n > 0; n--) {
            list.add(readBytes(in));
        }
        return list;
    }

    private static void writeBytes(DataOutputStream out, byte[] bytes) throws IOException {
        out.writeInt(bytes.length);
        out.write(bytes);
    }

    private final Log log = new Log();
    private final Random random = new Random();
    private final BlockingQueue<byte[]> responses = new ArrayBlockingQueue<>(1);
    private final KRaftMetadataCache cache = new KRaftMetadataCache(1, log::kraftVersion);
    private final QuorumController controller;
    private final List<MetadataPublisher> publishers;
    private final ControllerApis apis;
    private final RequestChannelMetrics requestMetrics = new RequestChannelMetrics(ListenerType.CONTROLLER);
    private int published; // the records of the log that the cache has

    private ControllerHost(byte[] properties, List<byte[]> bootstrap) throws Exception {
        Properties settings = new Properties();
        settings.load(new StringReader(new String(properties, StandardCharsets.UTF_8)));
        String clusterId = (String) settings.remove("cluster.id");
        KafkaConfig config = KafkaConfig.fromProps(settings);
        List<ApiMessageAndVersion> first = new ArrayList<>();
        for (byte[] record : bootstrap) {
            first.add(MetadataRecordSerde.INSTANCE.read(new ByteBufferAccessor(ByteBuffer.wrap(record)), record.length));
        }
        controller = new QuorumController.Builder(config.nodeId(), clusterId)
            .setTime(CLOCK)
            .setRaftClient(log)
            .setQuorumFeatures(new QuorumFeatures(config.nodeId(),
                QuorumFeatures.defaultSupportedFeatureMap(config.unstableFeatureVersionsEnabled()),
                List.of(config.nodeId())))
            .setFatalFaultHandler(FAULTS)
            .setNonFatalFaultHandler(FAULTS)
            .setConfigSchema(KafkaRaftServer.configSchema())
            .setConfigurationValidator(new ControllerConfigurationValidator(config))
            .setStaticConfig(config.originals())
            .setReplicaPlacer(new StripedReplicaPlacer(random))
            .setBootstrapMetadata(BootstrapMetadata.fromRecords(first, "test"))
            .setDefaultReplicationFactor((short) config.defaultReplicationFactor())
            .setDefaultNumPartitions(config.numPartitions())
            .setSessionTimeoutNs(TimeUnit.MILLISECONDS.toNanos(config.brokerSessionTimeoutMs()))
            .setFenceStaleBrokerIntervalNs(TimeUnit.DAYS.toNanos(1000)) // see Sessions
            .setLeaderImbalanceCheckIntervalNs(config.autoLeaderRebalanceEnable()
                ? OptionalLong.of(TimeUnit.SECONDS.toNanos(config.leaderImbalanceCheckIntervalSeconds()))
                : OptionalLong.empty())
            .setUncleanLeaderElectionCheckIntervalMs(config.uncleanLeaderElectionCheckIntervalMs())
            .build();

        StandardAuthorizer authorizer = new StandardAuthorizer();
        authorizer.configure(Map.of(StandardAuthorizer.SUPER_USERS_CONFIG, "User:admin"));
        authorizer.setAclMutator(controller);
        authorizer.completeInitialLoad();
        Metrics metrics = new Metrics();
        Plugin<Authorizer> plugin = Plugin.wrapInstance(authorizer, metrics, "authorizer.class.name");
        QuotaFactory.QuotaManagers quotas = QuotaFactory.instantiate(config, metrics, CLOCK, "", "controller");
        config.dynamicConfig().initialize(Option.empty());
        publishers = List.of(
            new AclPublisher(config.nodeId(), FAULTS, "controller", Optional.of(plugin)),
            new DynamicConfigPublisher(config, FAULTS,
                new Map1<>(ConfigType.BROKER, new BrokerConfigHandler(config, quotas)), "controller"));
        apis = new ControllerApis(new Channel(), Option.apply(plugin), quotas, CLOCK, controller, new Raft(log), config,
            clusterId, new ControllerRegistrationsPublisher(),
            new SimpleApiVersionManager(ListenerType.CONTROLLER, false, cache::features), cache);
        settle();
        settle();
    }

    private void close() throws Exception {
        apis.close();
        apis.quotas().shutdown();
        controller.close();
    }

    /** Waits until the controller has done what is due, and what that set off. */
    private void settle() throws Exception {
        CompletableFuture<Void> done = new CompletableFuture<>();
        controller.appendControlEvent("settle", () -> done.complete(null));
        done.get(LIMIT_SECONDS, TimeUnit.SECONDS);
    }

    private byte[] request(String user, byte[] frame) throws Exception {
        ByteBuffer buffer = ByteBuffer.wrap(frame);
        RequestHeader header = RequestHeader.parse(buffer);
        publish();
        RequestContext context = new RequestContext(header, "", InetAddress.getLoopbackAddress(), Optional.empty(),
            new KafkaPrincipal(KafkaPrincipal.USER_TYPE, user), new ListenerName("CONTROLLER"), SecurityProtocol.SSL,
            ClientInformation.EMPTY, false, Optional.of(new DefaultKafkaPrincipalBuilder(null, null)));
        random.setSeed(log.logEndOffset());
        apis.handle(new Request(0, context, CLOCK.nanoseconds(), MemoryPool.NONE, buffer, requestMetrics),
            RequestLocal.noCaching());
        byte[] response = responses.poll(LIMIT_SECONDS, TimeUnit.SECONDS);
        if (response == null) {
            throw new IOException("no response to " + header);
        }
        settle();
        return response;
    }

    /** Makes what is in the log visible to requests that read. */
    private void publish() {
        MetadataImage image = cache.currentImage();
        MetadataDelta delta = new MetadataDelta.Builder().setImage(image).build();
        for (; published < log.records.size(); published++) {
            ApiMessage record = log.records.get(published).message();
            if (!(record instanceof BeginTransactionRecord || record instanceof EndTransactionRecord)) {
                delta.replay(record);
            }
        }
        MetadataProvenance provenance = new MetadataProvenance(published - 1, log.leader.epoch(), now, true);
        image = delta.apply(provenance);
        cache.setImage(image);
        LogDeltaManifest manifest = LogDeltaManifest.newBuilder().provenance(provenance)
            .leaderAndEpoch(log.leader).numBatches(1).elapsedNs(0).numBytes(0).build();
        for (MetadataPublisher publisher : publishers) {
            publisher.onMetadataUpdate(delta, image, manifest);
        }
    }

    /** Takes the responses of ControllerApis. */
    private final class Channel extends RequestChannel {
        Channel() {
            super(1, CLOCK, requestMetrics);
        }

        @Override
        public void sendResponse(Request request, AbstractResponse response) {
            ByteBuffer buffer = request.context().buildResponseEnvelopePayload(response);
            if (request.isForwarded()) {
                buffer = request.envelope().get().context()
                    .buildResponseEnvelopePayload(new EnvelopeResponse(buffer, Errors.NONE));
            }
            byte[] bytes = new byte[buffer.remaining()];
            buffer.get(bytes);
            responses.add(bytes);
        }

        @Override
        public void closeConnection(Request request, Map<Errors, Integer> errorCounts) {
            responses.add(new byte[0]);
        }
    }

    /** The consensus core behind ControllerApis. Its responses say nothing. */
    private record Raft(Log log) implements RaftManager<ApiMessageAndVersion> {
        @Override
        public CompletionStage<ApiMessage> handleRequest(RequestContext context, RequestHeader header,
                ApiMessage request, long createdTimeMs) {
            return CompletableFuture.completedFuture(ApiMessageType.fromApiKey(header.apiKey().id).newResponse());
        }

        @Override
        public RaftClient<ApiMessageAndVersion> client() {
            return log;
        }

        @Override
        public RaftLog raftLog() {
            throw new UnsupportedOperationException();
        }

        @Override
        public RecordSerde<ApiMessageAndVersion> recordSerde() {
            return MetadataRecordSerde.INSTANCE;
        }
    }

    /** The log of a quorum of one: what is appended is committed. */
    private static final class Log implements RaftClient<ApiMessageAndVersion> {
        private volatile LeaderAndEpoch leader = new LeaderAndEpoch(OptionalInt.of(1), 1);
        private final List<Batch<ApiMessageAndVersion>> prepared = new ArrayList<>();
        private Listener<ApiMessageAndVersion> listener;
        private int taken;
        final List<ApiMessageAndVersion> records = new ArrayList<>();

        /** Returns the records since the last call. */
        synchronized List<byte[]> takeNew() {
            List<byte[]> list = new ArrayList<>();
            for (; taken < records.size(); taken++) {
                ApiMessageAndVersion record = records.get(taken);
                ObjectSerializationCache sizes = new ObjectSerializationCache();
                byte[] bytes = new byte[MetadataRecordSerde.INSTANCE.recordSize(record, sizes)];
                MetadataRecordSerde.INSTANCE.write(record, sizes, new ByteBufferAccessor(ByteBuffer.wrap(bytes)));
                list.add(bytes);
            }
            return list;
        }

        @Override
        public void register(Listener<ApiMessageAndVersion> l) {
            listener = l;
            l.handleLeaderChange(leader);
        }

        /** Reports an epoch without a leader, and then this node as the leader. */
        void elect() {
            listener.handleLeaderChange(new LeaderAndEpoch(OptionalInt.empty(), leader.epoch() + 1));
            leader = new LeaderAndEpoch(OptionalInt.of(1), leader.epoch() + 2);
            listener.handleLeaderChange(leader);
        }

        @Override
        public synchronized long prepareAppend(int epoch, List<ApiMessageAndVersion> batch) {
            prepared.add(Batch.data(records.size(), epoch, now, 1, List.copyOf(batch)));
            records.addAll(batch);
            return records.size() - 1;
        }

        @Override
        public synchronized void schedulePreparedAppend() {
            listener.handleCommit(MemoryBatchReader.of(List.copyOf(prepared), reader -> { }));
            prepared.clear();
        }

        @Override
        public synchronized long logEndOffset() {
            return records.size();
        }

        @Override
        public OptionalLong highWatermark() {
            return OptionalLong.of(logEndOffset());
        }

        @Override
        public LeaderAndEpoch leaderAndEpoch() {
            return leader;
        }

        @Override
        public OptionalInt nodeId() {
            return leader.leaderId();
        }

        @Override
        public KRaftVersion kraftVersion() {
            return KRaftVersion.KRAFT_VERSION_1;
        }

        @Override
        public void resign(int epoch) { }

        @Override
        public Optional<Node> voterNode(int id, ListenerName listenerName) {
            return Optional.empty();
        }

        @Override
        public Optional<OffsetAndEpoch> latestSnapshotId() {
            return Optional.empty();
        }

        @Override
        public Optional<SnapshotWriter<ApiMessageAndVersion>> createSnapshot(OffsetAndEpoch id, long lastTime) {
            return Optional.empty();
        }

        @Override
        public CompletionStage<Void> shutdown(int timeoutMs) {
            return CompletableFuture.completedFuture(null);
        }

        @Override
        public void unregister(Listener<ApiMessageAndVersion> l) { }

        @Override
        public void upgradeKRaftVersion(int epoch, KRaftVersion version, boolean validateOnly) { }

        @Override
        public void close() { }
    }
}
