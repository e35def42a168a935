import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.StringReader;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.*;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.raft.QuorumConfig;

/**
 * Records what the KafkaConfig of one release, from 3.9 on, accepts. It writes two files into releases/:
 *
 *   VERSION-values.jsonl  for each setting of its ConfigDef, the values that it accepts in static.properties: the default,
 *                         the lowest and the highest number, each choice, the empty text, and lists with spare commas
 *   VERSION-files.jsonl   the files that it accepts, with the node that it reads from them: those of files.jsonl that
 *                         Kafka 4.4.0 refuses or reads differently, and those that vary a setting of NODE_KEYS
 *
 * Run it in this directory, with the environment that Record.java names:
 *
 *   java -Djdk.net.hosts.file=/etc/hosts -cp 'KAFKA/*' Releases.java VERSION
 */
public class Releases {
    static final ObjectMapper JSON = new ObjectMapper();
    static final String WORK = Path.of("providers").toAbsolutePath().toString();
    static final List<String> NODE_KEYS = List.of("process.roles", "node.id", "broker.id", "log.dirs", "log.dir",
        "metadata.log.dir", "listeners", "advertised.listeners", "controller.listener.names",
        "listener.security.protocol.map", "controller.quorum.voters", "controller.quorum.bootstrap.servers",
        "inter.broker.listener.name", "security.inter.broker.protocol");
    static final Map<String, String> EXAMPLES = Map.of("advertised.listeners", "PLAINTEXT://a.example:21092",
        "log.dir", "$WORK/d2", "listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT");

    public static void main(String[] args) throws Exception {
        Map<String, ConfigDef.ConfigKey> keys = new TreeMap<>(KafkaConfig.configDef().configKeys());
        List<String> values = new ArrayList<>();
        for (var key : keys.values()) {
            values.add(JSON.writeValueAsString(JSON.createObjectNode().put("key", key.name).putPOJO("values", accepted(key))));
        }
        List<String> files = new ArrayList<>();
        for (String line : Files.readAllLines(Path.of("files.jsonl"))) {
            ObjectNode c = (ObjectNode) JSON.readTree(line);
            String newest = c.path("ok").asText().replaceFirst(" cordoned=.*? listeners=", " listeners=");
            c.remove(List.of("ok", "refused"));
            String node = read(c);
            if (node != null && !node.equals(newest)) {
                files.add(JSON.writeValueAsString(c.put("ok", node)));
            }
        }
        for (String base : List.of("combined", "static", "broker", "controller")) {
            for (String key : NODE_KEYS) {
                for (String value : spellings(load(file(base, "")).getProperty(key, EXAMPLES.getOrDefault(key, "")))) {
                    ObjectNode c = file(base, key + "=" + value.replace(WORK, "$WORK") + "\n");
                    String node = read(c);
                    if (node != null) {
                        files.add(JSON.writeValueAsString(c.put("ok", node)));
                    }
                }
            }
        }
        Files.write(Path.of("releases", args[0] + "-values.jsonl"), values);
        Files.write(Path.of("releases", args[0] + "-files.jsonl"), files);
        System.exit(0);
    }

    static Set<String> spellings(String list) {
        return new LinkedHashSet<>(List.of("", ",", list + ",", "," + list, list + ", ,", list + "," + list));
    }

    static Set<String> accepted(ConfigDef.ConfigKey key) throws Exception {
        String fallback = key.hasDefault() && key.defaultValue != null ? ConfigDef.convertToString(key.defaultValue, key.type) : null;
        String rule = String.valueOf(key.validator);
        Set<String> values = new LinkedHashSet<>();
        if (fallback != null) {
            values.add(fallback);
        }
        switch (key.type) {
            case SHORT, INT, LONG, DOUBLE -> {
                List<String> numbers = new ArrayList<>(List.of("-2", "-1", "0", "1", "-32768", "32767", "-2147483648",
                    "2147483647", "-9223372036854775808", "9223372036854775807"));
                Pattern.compile("-?\\d+(\\.\\d+)?").matcher(rule).results().forEach(m -> numbers.add(m.group()));
                numbers.removeIf(n -> !accepts(key, n));
                numbers.sort(Comparator.comparing(BigDecimal::new));
                if (!numbers.isEmpty()) {
                    values.addAll(List.of(numbers.get(0), numbers.get(numbers.size() - 1)));
                }
            }
            case BOOLEAN -> values.addAll(List.of("true", "false"));
            default -> {
                values.add("");
                if (rule.contains("[")) {
                    values.addAll(List.of(rule.replaceAll(".*\\[|\\].*", "").split(", ")));
                }
                if (key.type == ConfigDef.Type.LIST) {
                    values.addAll(spellings(Objects.requireNonNullElse(fallback, "")));
                }
            }
        }
        values.removeIf(value -> !accepts(key, value));
        return values;
    }

    static boolean accepts(ConfigDef.ConfigKey key, String value) {
        return read(file("static", key.name + "=" + value + "\n")) != null;
    }

    static ObjectNode file(String base, String lines) {
        return JSON.createObjectNode().put("base", base).put("lines", lines);
    }

    /** The base file without the lines of some keys, and other lines behind them. */
    static Properties load(JsonNode c) throws Exception {
        List<String> lines = new ArrayList<>(Files.readAllLines(Path.of(c.get("base").asText() + ".properties")));
        c.path("without").forEach(key -> lines.removeIf(line -> line.startsWith(key.asText() + "=")));
        lines.add(c.path("lines").asText());
        byte[] text = String.join("\n", lines).replace("$WORK", WORK).getBytes(StandardCharsets.UTF_8);
        Properties properties = new Properties();
        properties.load(new StringReader(new String(text, StandardCharsets.ISO_8859_1)));
        return properties;
    }

    /** Returns the node in the words of Record.java, or null if the release refuses the file. */
    static String read(JsonNode file) {
        KafkaConfig c;
        try {
            c = KafkaConfig.fromProps(load(file), false);
        } catch (Exception e) {
            return null;
        }
        try {
            return summary(c).replace(WORK, "$WORK");
        } catch (NoSuchMethodException e) {
            throw new IllegalStateException(e);
        } catch (Exception e) { // older releases parse some settings only when the server starts
            return null;
        }
    }

    static String summary(KafkaConfig c) throws Exception {
        String roles = String.valueOf(call(c, "processRoles"));
        if (!roles.contains("broker") && !roles.contains("controller")) {
            throw new IllegalArgumentException("not a KRaft node");
        }
        List<String> servers = c.getList("controller.quorum.bootstrap.servers");
        QuorumConfig.parseBootstrapServers(servers);
        QuorumConfig.parseVoterConnections(c.getList("controller.quorum.voters"));
        Map<Integer, String> voters = new TreeMap<>();
        for (String voter : c.getList("controller.quorum.voters")) {
            int id = Integer.parseInt(voter.split("@")[0]);
            voters.put(id, id + "@" + address(voter.split("@")[1]));
        }
        return "node=" + c.nodeId() + " roles=" + (roles.contains("broker") ? "b" : "") + (roles.contains("controller") ? "c" : "")
            + " dirs=" + join(call(c, "logDirs")) + " metadata=" + c.metadataLogDir()
            + " listeners=" + listeners(call(c, "listeners"))
            + " advertised=" + listeners(call(c, "effectiveAdvertisedBrokerListeners"))
            + " controllers=" + listeners(call(c, "effectiveAdvertisedControllerListeners"))
            + " names=" + join(call(c, "controllerListenerNames"))
            + " voters=" + join(voters.values()) + " bootstrap=" + servers.stream().map(Releases::address).collect(Collectors.joining("|"))
            + " interBroker=" + c.interBrokerListenerName().value();
    }

    static String address(String text) {
        return Utils.getHost(text) + ":" + Utils.getPort(text);
    }

    static String listeners(Object endpoints) throws Exception {
        List<String> out = new ArrayList<>();
        for (Object e : list(endpoints)) {
            boolean scala = e.getClass().getName().startsWith("kafka.");
            Object name = scala ? ((ListenerName) call(e, "listenerName")).value() : call(e, "listener");
            out.add(name + "/" + call(e, "securityProtocol") + "/" + Objects.toString(call(e, "host"), "") + "/" + call(e, "port"));
        }
        return join(out);
    }

    // The types of these methods differ between the releases.
    static Object call(Object target, String method) throws Exception {
        return target.getClass().getMethod(method).invoke(target);
    }

    static Collection<?> list(Object items) {
        return items instanceof Collection<?> java ? java : scala.jdk.javaapi.CollectionConverters.asJava((scala.collection.Seq<?>) items);
    }

    static String join(Object items) {
        return list(items).stream().map(String::valueOf).distinct().collect(Collectors.joining("|"));
    }
}
