import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import kafka.server.ConfigHelper;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.DescribeConfigsRequestData.DescribeConfigsResource;
import org.apache.kafka.common.message.DescribeConfigsResponseData.DescribeConfigsResourceResult;
import org.apache.kafka.common.message.DescribeConfigsResponseData.DescribeConfigsResult;
import org.apache.kafka.metadata.ConfigRepository;
import org.apache.kafka.metadata.MetadataCache;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Records how a controller of Kafka describes configurations: "code", "message" and "configs" of each line in
 * describe_configs.jsonl are replaced. "file" is its server.properties, "metadata" the dynamic configurations: type and
 * name of the resource, name, value. The only topic is t. Run it in this directory with the jars of the wanted Kafka:
 *
 *   javac -cp 'KAFKA/*' -d /tmp/record DescribeConfigs.java
 *   java -cp 'KAFKA/*:/tmp/record' DescribeConfigs
 */
public class DescribeConfigs {
    static final ObjectMapper JSON = new ObjectMapper();
    static final Path FILE = Path.of("describe_configs.jsonl");

    public static void main(String[] args) throws Exception {
        List<String> out = new ArrayList<>();
        for (String line : Files.readAllLines(FILE)) {
            ObjectNode c = (ObjectNode) JSON.readTree(line);
            c.remove(List.of("code", "message", "configs"));
            Properties file = new Properties();
            c.path("file").fields().forEachRemaining(f -> file.put(f.getKey(), f.getValue().asText()));
            KafkaConfig config = KafkaConfig.fromProps(file, false);
            Map<ConfigResource, Properties> metadata = new HashMap<>();
            for (JsonNode m : c.path("metadata")) {
                metadata.computeIfAbsent(resource(m.get(0), m.get(1)), r -> new Properties()).put(m.get(2).asText(), m.get(3).asText());
            }
            ConfigRepository repository = r -> metadata.getOrDefault(r, new Properties());
            config.dynamicConfig().initialize(scala.Option.empty());
            config.dynamicConfig().updateDefaultConfig(repository.config(new ConfigResource(ConfigResource.Type.BROKER, "")), false);
            config.dynamicConfig().updateBrokerConfig(1, repository.config(new ConfigResource(ConfigResource.Type.BROKER, "1")), false);
            MetadataCache cache = (MetadataCache) Proxy.newProxyInstance(DescribeConfigs.class.getClassLoader(),
                new Class<?>[] {MetadataCache.class}, (x, method, a) -> a[0].equals("t"));
            DescribeConfigsResource asked = new DescribeConfigsResource().setResourceType((byte) c.get("type").asInt())
                .setResourceName(c.get("name").asText()).setConfigurationKeys(null);
            describe(c, new ConfigHelper(cache, config, repository)
                .describeConfigs(CollectionConverters.asScala(List.of(asked)).toList(), true, false).head());
            out.add(JSON.writeValueAsString(c));
        }
        Files.write(FILE, out);
        System.exit(0);
    }

    static ConfigResource resource(JsonNode type, JsonNode name) {
        return new ConfigResource(ConfigResource.Type.forId((byte) type.asInt()), name.asText());
    }

    static void describe(ObjectNode c, DescribeConfigsResult r) {
        c.put("code", r.errorCode()).put("message", r.errorMessage());
        var configs = c.putArray("configs");
        r.configs().stream().sorted(Comparator.comparing(DescribeConfigsResourceResult::name)).forEach(e -> {
            StringBuilder text = new StringBuilder(String.format("%s=%s from %d, type %d%s%s", e.name(), e.value(), e.configSource(),
                e.configType(), e.readOnly() ? ", read-only" : "", e.isSensitive() ? ", secret" : ""));
            e.synonyms().forEach(s -> text.append(String.format("; %s=%s from %d", s.name(), s.value(), s.source())));
            configs.add(text.toString());
        });
    }
}
