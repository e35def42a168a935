import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import javax.security.auth.login.Configuration;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.message.ApiVersionsResponseData;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.network.*;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.ApiVersionsResponse;
import org.apache.kafka.common.security.JaasContext;
import org.apache.kafka.common.security.authenticator.*;
import org.apache.kafka.common.security.scram.ScramCredential;
import org.apache.kafka.common.security.scram.internals.*;
import org.apache.kafka.common.security.token.delegation.internals.DelegationTokenCache;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.internals.LogContext;

/**
 * Records the verdicts for TestSecurityAsInKafka. For each configuration it builds the controller listener and the Raft
 * client from Kafka's classes, as a starting controller does, and connects them. A line of input has a name, KAFKA_OPTS
 * and the path of server.properties, with tabs between them.
 */
public class Secured {
    public static void main(String[] args) throws Exception {
        var out = new StringBuilder();
        for (String line : Files.readAllLines(Path.of(args[0]))) {
            String[] cells = line.split("\t");
            var before = (Properties) System.getProperties().clone();
            for (String option : cells[1].split(" ")) {
                String[] pair = option.split("=", 2);
                if (option.startsWith("-D")) System.setProperty(pair[0].substring(2), pair[1]);
            }
            Configuration.setConfiguration(null);
            var properties = new Properties();
            properties.load(Files.newInputStream(Path.of(cells[2])));
            String verdict;
            try {
                verdict = connect(KafkaConfig.fromProps(properties, false));
            } catch (RuntimeException e) {
                verdict = "refused";
            }
            out.append(cells[0] + "\t" + verdict + "\n");
            LoginManager.closeAll();
            System.setProperties(before);
        }
        Files.writeString(Path.of(args[1]), out);
    }

    static CredentialCache users() throws Exception {
        var users = new CredentialCache();
        for (var mechanism : ScramMechanism.values()) {
            users.createCache(mechanism.mechanismName(), ScramCredential.class)
                .put("node", new ScramFormatter(mechanism).generateCredential("secret", 4096));
        }
        return users;
    }

    static ApiVersionsResponse versions(short version) {
        var data = new ApiVersionsResponseData();
        data.apiKeys().add(ApiVersionsResponse.toApiVersion(ApiKeys.SASL_HANDSHAKE));
        data.apiKeys().add(ApiVersionsResponse.toApiVersion(ApiKeys.SASL_AUTHENTICATE));
        return new ApiVersionsResponse(data);
    }

    static Selector selector(ChannelBuilder builder) {
        return new Selector(-1, new Metrics(), Time.SYSTEM, "test", builder, new LogContext());
    }

    static String connect(KafkaConfig config) throws Exception {
        var name = new ListenerName("CONTROLLER");
        var protocol = config.effectiveListenerSecurityProtocolMap().get(name);
        var tokens = new DelegationTokenCache(ScramMechanism.mechanismNames());
        try (var server = selector(ChannelBuilders.serverChannelBuilder(name, false, protocol, config, users(), tokens,
                 Time.SYSTEM, new LogContext(), Secured::versions));
             var client = selector(ChannelBuilders.clientChannelBuilder(protocol, JaasContext.Type.SERVER, config, name,
                 config.getString("sasl.mechanism.controller.protocol"), Time.SYSTEM, new LogContext()));
             var socket = ServerSocketChannel.open().bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))) {
            try {
                client.connect("0", new InetSocketAddress("localhost", socket.socket().getLocalPort()), -1, -1);
                var accepted = socket.accept();
                accepted.configureBlocking(false);
                accepted.socket().setTcpNoDelay(true);
                server.register("0", accepted);
                while (server.channel("0") != null && client.channel("0") != null) {
                    if (server.isChannelReady("0") && client.isChannelReady("0")) {
                        return server.channel("0").principal().toString();
                    }
                    client.poll(1);
                    server.poll(1);
                }
            } catch (Exception e) {
                // The node runs, but it cannot build a channel.
            }
            return "no connection";
        }
    }
}
