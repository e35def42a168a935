// Records which settings Kafka's container image derives from environment variables:
//
//   java -cp 'KAFKA-4.4.0/libs/*' Variables.java >variables.jsonl
import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.file.*;
import java.util.*;
import kafka.docker.KafkaDockerWrapper$;
import org.apache.kafka.common.utils.Utils;

public class Variables {
    public static void main(String[] args) throws Exception {
        List<String> cases = new ArrayList<>(List.of("CLUSTER_ID=x", "kafka_node_id=1", "MY_KAFKA_A=1", "KAFKA=1"));
        for (String name : List.of("", "NODE_ID", "Node_Id", "KAFKA_A", "A_KAFKA_B", "A__B", "A___B", "A____B",
                "A_____B", "A______B", "_A_", "A._B", "A-B", "CFG_NODE_ID", "JMX_PORT", "PORT_9092_TCP",
                "LISTENER_NAME_SASL__SSL_SCRAM___SHA___256_SASL_JAAS_CONFIG"))
            cases.add("KAFKA_" + name + "=1");
        for (String value : List.of("", " a ", "a=b:c", "a\\\\b\\tc\\d", "\\u00e4", "\u00e4", "a\nb=c", "a \\\n b",
                "a\r\n", "a\\", "\"a\" #b", "${env:A}"))
            cases.add("KAFKA_A=" + value);
        kafka.docker.Constants.ExcludeServerPropsEnv().foreach(name -> cases.add(name + "=1"));
        Path defaults = Files.createTempDirectory("defaults"), result = Files.createTempDirectory("result");
        for (String variable : cases) {
            String[] parts = variable.split("=", 2);
            KafkaDockerWrapper$.MODULE$.prepareServerConfigs(defaults, defaults, result,
                new scala.collection.immutable.Map.Map1<>(parts[0], parts[1]));
            Properties settings = Utils.loadProps(result.resolve("server.properties").toString());
            System.out.write(new ObjectMapper().writeValueAsBytes(
                new TreeMap<>(Map.of("env", variable, "settings", settings))));
            System.out.println();
        }
    }
}
