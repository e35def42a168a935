import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import kafka.server.ControllerConfigurationValidator;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.server.config.AbstractKafkaConfig;
import org.apache.kafka.server.config.DynamicBrokerConfig;
import org.apache.kafka.server.config.DynamicConfig;
import org.apache.kafka.server.config.ServerTopicConfigSynonyms;
import org.apache.kafka.server.metrics.ClientMetricsConfigs;
import org.apache.kafka.storage.internals.log.LogConfig;

/**
 * Records what Kafka knows about dynamic configurations. Run it in this directory with the jars of the wanted Kafka:
 *
 *   javac -cp 'KAFKA/*' -d /tmp/record Dynamic.java
 *   java -cp 'KAFKA/*:/tmp/record' Dynamic
 *
 * keys.jsonl is written anew. In checks.jsonl the field "refused" of each line is replaced: what Kafka's controller says
 * to the configuration "given" of a resource that had the configuration "had". "file" is the controller's
 * server.properties, "all" and "own" are what the metadata has for all nodes and for this one.
 */
public class Dynamic {
    static final ObjectMapper JSON = new ObjectMapper();

    public static void main(String[] args) throws Exception {
        keys();
        checks();
        System.exit(0);
    }

    static void keys() throws Exception {
        List<String> out = new ArrayList<>();
        define(out, "TOPIC", LogConfig.configDefCopy());
        define(out, "GROUP", GroupConfig.CONFIG_DEF);
        define(out, "CLIENT_METRICS", ClientMetricsConfigs.configDef());
        ConfigDef servers = new ConfigDef(AbstractKafkaConfig.CONFIG_DEF);
        for (ConfigDef.ConfigKey k : DynamicConfig.Broker.configKeys().values()) {
            if (!servers.names().contains(k.name)) {
                servers.define(k);
            }
        }
        define(out, "BROKER", servers);
        Files.write(Path.of("keys.jsonl"), out);
    }

    static void define(List<String> out, String type, ConfigDef keys) throws Exception {
        for (ConfigDef.ConfigKey k : keys.configKeys().values()) {
            ObjectNode o = JSON.createObjectNode().put("type", type).put("name", k.name).put("kind", k.type.name());
            o.put("default", k.hasDefault() ? ConfigDef.convertToString(k.defaultValue, k.type) : null);
            o.put("internal", k.internalConfig);
            if (type.equals("BROKER")) {
                o.put("changeable", DynamicBrokerConfig.dynamicConfigUpdateModes().getOrDefault(k.name, "no"));
            } else {
                o.put("valid", k.validator == null ? "" : k.validator.toString());
                o.put("server", type.equals("TOPIC") ? ServerTopicConfigSynonyms.TOPIC_CONFIG_SYNONYMS.get(k.name)
                    : GroupConfig.brokerSynonym(k.name).orElse(null));
            }
            out.add(JSON.writeValueAsString(o));
        }
    }

    static void checks() throws Exception {
        List<String> out = new ArrayList<>();
        for (String line : Files.readAllLines(Path.of("checks.jsonl"))) {
            ObjectNode c = (ObjectNode) JSON.readTree(line);
            c.remove("refused");
            try {
                new ControllerConfigurationValidator(config(c)).validate(
                    new ConfigResource(ConfigResource.Type.valueOf(c.get("type").asText()), "name"), map(c.get("given")), map(c.path("had")));
            } catch (Exception e) {
                c.put("refused", e.getClass().getSimpleName() + ": " + e.getMessage());
            }
            out.add(JSON.writeValueAsString(c));
        }
        Files.write(Path.of("checks.jsonl"), out);
    }

    /** The configuration of a running controller with the id 1. */
    static KafkaConfig config(JsonNode c) {
        Map<String, String> file = new TreeMap<>(Map.of("process.roles", "controller", "node.id", "1", "listeners", "C://h:1",
            "controller.quorum.bootstrap.servers", "h:1", "controller.listener.names", "C", "listener.security.protocol.map", "C:PLAINTEXT"));
        file.putAll(map(c.path("file")));
        KafkaConfig config = KafkaConfig.fromProps(properties(file), false);
        config.dynamicConfig().initialize(scala.Option.empty());
        config.dynamicConfig().updateDefaultConfig(properties(map(c.path("all"))), false);
        config.dynamicConfig().updateBrokerConfig(1, properties(map(c.path("own"))), false);
        return config;
    }

    static Properties properties(Map<String, String> map) {
        Properties p = new Properties();
        p.putAll(map);
        return p;
    }

    static Map<String, String> map(JsonNode n) {
        Map<String, String> map = new HashMap<>();
        n.fields().forEachRemaining(f -> map.put(f.getKey(), f.getValue().asText()));
        return map;
    }
}
