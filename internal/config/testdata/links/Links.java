import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.config.provider.ConfigProvider;

/**
 * Builds the tree of cases.txt, and prints each reference with its result: the value, "stays" or "fails". Run it in an
 * empty directory:
 *
 *   java -cp 'KAFKA/*' DIR/Links.java DIR/cases.txt > DIR/VERSION.txt
 */
public class Links {
    public static void main(String[] args) throws Exception {
        String root = Path.of("").toAbsolutePath().toString();
        for (String line : Files.readAllLines(Path.of(args[0]))) {
            String[] words = line.replace("$W", root).split(" ");
            switch (words[0]) {
                case "file" -> {
                    Files.createDirectories(Path.of(words[1]).getParent());
                    Files.writeString(Path.of(words[1]), "k=" + words[1]);
                }
                case "link" -> Files.createSymbolicLink(Path.of(words[1]), Path.of(words[2]));
                case "File", "Directory" -> System.out.println(line + "\t" + resolve(words));
                default -> { }
            }
        }
    }

    static String resolve(String[] words) throws Exception {
        String name = "org.apache.kafka.common.config.provider." + words[0] + "ConfigProvider";
        try (var provider = (ConfigProvider) Class.forName(name).getConstructor().newInstance()) {
            provider.configure(words[1].equals("-") ? Map.of() : Map.of("allowed.paths", words[1]));
            return provider.get(words[2], Set.of(words[3])).data().getOrDefault(words[3], "stays");
        } catch (ConfigException e) {
            return "fails";
        }
    }
}
