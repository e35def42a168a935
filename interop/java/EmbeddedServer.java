import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;

/**
 * A tool for InteropHost: {@code start FILE} returns when a server is ready, and {@code stop} when it has stopped. In a
 * JVM that has run a server before, the next one starts in a fraction of the time.
 */
public final class EmbeddedServer {
    private static KafkaRaftServer server;

    public static void main(String[] args) throws Exception {
        if (args[0].equals("start")) {
            server = new KafkaRaftServer(KafkaConfig.fromProps(Utils.loadProps(args[1]), false), Time.SYSTEM);
            server.startup();
        } else if (server != null) {
            server.shutdown();
            server.awaitShutdown();
            server = null;
        }
    }
}
