package kafka.server;

import com.yammer.metrics.core.MetricName;
import com.yammer.metrics.core.RemoteMeter;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import kafka.network.SocketServer;
import kafka.raft.KafkaRaftManager;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.controller.Controller;
import org.apache.kafka.metadata.KafkaConfigSchema;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.raft.KafkaRaftClient;
import org.apache.kafka.raft.LogOffsetMetadata;
import org.apache.kafka.raft.RaftLog;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.apache.kafka.server.metrics.KafkaYammerMetrics;
import org.mockito.Mockito;
import org.objenesis.ObjenesisStd;
import scala.Option;

/**
 * Precedes Kafka's class of this name on the class path, so that Kafka's test kit starts kstorage as each controller.
 *
 * <p>The kit also calls objects inside the controller, mostly to wait for it. Their substitutes here take the facts
 * from kstorage's files and metrics. Any other call fails with a NoSuchMethodError or an UnsupportedOperationException.
 */
public class ControllerServer {
    private static final MetricName UNCLEAN_ELECTIONS =
        KafkaYammerMetrics.getMetricName("kafka.controller", "ControllerStats", "UncleanLeaderElectionsPerSec");
    private static final Set<KstorageProcess> RUNNING = ConcurrentHashMap.newKeySet();

    private final SharedServer shared;
    private final KstorageProcess process;
    private final MetadataDirectory directory;

    /** The kit formats the directory before startup, so the bootstrap metadata reaches kstorage as a file. */
    public ControllerServer(SharedServer shared, KafkaConfigSchema schema, BootstrapMetadata bootstrap) {
        this.shared = shared;
        this.process = new KstorageProcess(shared.controllerConfig(), shared.socketFactory());
        this.directory = new MetadataDirectory(shared.controllerConfig().metadataLogDir());
    }

    public void startup() throws Exception {
        process.start();
        RUNNING.add(process);
        shared.raftManager_$eq(raftManager());
        RemoteMeter.register(
            KafkaYammerMetrics.defaultRegistry(), UNCLEAN_ELECTIONS, ControllerServer::uncleanElections);
    }

    public void shutdown() throws InterruptedException {
        RUNNING.remove(process);
        shared.raftManager_$eq(null);
        process.stop();
    }

    public void awaitShutdown() throws InterruptedException {
        process.awaitExit();
    }

    public SharedServer sharedServer() {
        return shared;
    }

    public KafkaConfig config() {
        return shared.controllerConfig();
    }

    public String clusterId() {
        return shared.clusterId();
    }

    /** The kit waits for ACLs in each authorizer that it can reach, which leaves those of the brokers. */
    public Option<Object> authorizerPlugin() {
        return Option.empty();
    }

    public Controller controller() {
        return substitute(Controller.class, Map.of(
            // After this call, the kit waits until each broker has seen all brokers unfenced.
            "waitForReadyBrokers", () -> CompletableFuture.completedFuture(null),
            "isActive", this::isLeader,
            "findAllTopicIds", () -> CompletableFuture.completedFuture(directory.topicIds())));
    }

    public SocketServer socketServer() {
        Sockets sockets = withoutConstructor(Sockets.class);
        sockets.server = this;
        return sockets;
    }

    public KafkaRaftManager<ApiMessageAndVersion> raftManager() {
        Raft raft = withoutConstructor(Raft.class);
        raft.directory = directory;
        return raft;
    }

    private boolean isLeader() {
        return process.isRunning() && directory.leaderAndEpoch().isLeader(config().nodeId());
    }

    /** Kafka's controllers in one JVM also share this meter. */
    private static long uncleanElections() {
        return RUNNING.stream().mapToLong(each -> each.counter("kstorage_unclean_leader_elections_total")).sum();
    }

    private static class Sockets extends SocketServer {
        ControllerServer server;

        Sockets() {
            super(null, null, null, null, null, null, null);
        }

        @Override
        public int boundPort(ListenerName listener) {
            return server.process.port(listener.value());
        }

        @Override
        public KafkaConfig config() {
            return server.config();
        }
    }

    private static class Raft extends KafkaRaftManager<ApiMessageAndVersion> {
        MetadataDirectory directory;

        Raft() {
            super(null, null, null, null, null, null, null, null, null, null, null, null, null, null);
        }

        @Override
        public RaftLog raftLog() {
            return substitute(RaftLog.class, Map.of(
                "endOffset", () -> new LogOffsetMetadata(directory.endOffset()),
                "latestSnapshotId", directory::latestSnapshotId,
                "latestSnapshot", directory::latestSnapshot));
        }

        /** The class is final, so only Mockito can substitute it. */
        @Override
        @SuppressWarnings("unchecked")
        public KafkaRaftClient<ApiMessageAndVersion> client() {
            Map<String, Supplier<?>> methods = Map.of("leaderAndEpoch", directory::leaderAndEpoch);
            return Mockito.mock(KafkaRaftClient.class, invocation -> call(methods, invocation.getMethod()));
        }
    }

    /** Kafka's constructors would open sockets and files. */
    private static <T> T withoutConstructor(Class<T> type) {
        return new ObjenesisStd().newInstance(type);
    }

    private static <T> T substitute(Class<T> type, Map<String, Supplier<?>> methods) {
        Class<?>[] interfaces = {type};
        return type.cast(
            Proxy.newProxyInstance(type.getClassLoader(), interfaces, (self, method, args) -> call(methods, method)));
    }

    private static Object call(Map<String, Supplier<?>> methods, Method method) {
        Supplier<?> result = methods.get(method.getName());
        if (result == null) {
            throw new UnsupportedOperationException("the controller is not in this JVM: " + method);
        }
        return result.get();
    }
}
