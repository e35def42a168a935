import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.metadata.MetadataRecordType;
import org.apache.kafka.server.common.FeatureVersion;
import org.apache.kafka.server.common.MetadataVersion;
import org.apache.kafka.storage.internals.log.LogConfig;

/**
 * Prints one of Kafka's tables as JSON: features, records, settings, their types, or the defaults of lists. Classes
 * that have moved between releases are found by reflection.
 */
public final class Tables {
    private static final ObjectMapper JSON = new ObjectMapper();

    public static void main(String[] args) throws Exception {
        ObjectNode out = JSON.createObjectNode();
        switch (args[0]) {
            case "features" -> {
                metadataVersion(out.putObject("metadataVersion"));
                features(out.putArray("features"));
            }
            case "records" -> records(out);
            case "settings" -> settings(out);
            case "types" -> KafkaConfig.configDef().configKeys().forEach((name, key) -> out.put(name, key.type.name()));
            case "lists" -> lists(out);
            default -> throw new IllegalArgumentException(args[0]);
        }
        System.out.println(JSON.writeValueAsString(out));
    }

    private static void metadataVersion(ObjectNode out) throws Exception {
        List<MetadataVersion> all = Arrays.stream(MetadataVersion.values()).filter(v -> v.featureLevel() > 0).toList();
        out.put("feature", MetadataVersion.FEATURE_NAME).put("minimum", all.get(0).featureLevel());
        out.put("latestProduction", MetadataVersion.latestProduction().featureLevel());
        out.put("latestTesting", MetadataVersion.latestTesting().featureLevel());
        ArrayNode levels = out.putArray("levels");
        ObjectNode shortNames = out.putObject("shortNameResolvesTo");
        for (MetadataVersion v : all) {
            levels.addObject().put("level", v.featureLevel()).put("name", v.version()).put("release", v.shortVersion())
                .put("isProduction", v.isProduction()).put("didMetadataChange", v.didMetadataChange());
            shortNames.put(v.shortVersion(), resolve(v.shortVersion()));
        }
        ObjectNode capabilities = out.putObject("booleanCapabilities");
        ObjectNode numbers = out.putObject("versionNumbers");
        Method[] methods = MetadataVersion.class.getMethods();
        Arrays.sort(methods, Comparator.comparing(Method::getName));
        for (Method m : methods) {
            if (m.getParameterCount() > 0 || Modifier.isStatic(m.getModifiers())) {
                continue;
            }
            if (m.getReturnType() == boolean.class && !m.getName().matches("isProduction|didMetadataChange")) {
                steps(capabilities.putArray(m.getName()), m, all);
            } else if (m.getReturnType() == short.class && m.getName().endsWith("Version")) {
                steps(numbers.putArray(m.getName()), m, all);
            }
        }
    }

    private static String resolve(String release) throws Exception {
        Method parse = Arrays.stream(MetadataVersion.class.getMethods())
            .filter(m -> m.getName().equals("fromVersionString")).findAny().orElseThrow();
        Object[] args = {release, false}; // older releases have no argument for unstable levels
        try {
            return parse.invoke(null, Arrays.copyOf(args, parse.getParameterCount())).toString();
        } catch (InvocationTargetException e) {
            return "(error)";
        }
    }

    /** Adds each level at which the result of a method changes. */
    private static void steps(ArrayNode out, Method method, List<MetadataVersion> all) throws Exception {
        Object last = null;
        for (MetadataVersion v : all) {
            Object value;
            try {
                value = method.invoke(v);
            } catch (InvocationTargetException e) {
                continue; // the level has no such record
            }
            if (!value.equals(last)) {
                out.addObject().put("fromLevel", v.featureLevel()).putPOJO("value", value);
            }
            last = value;
        }
    }

    private static void features(ArrayNode out) throws Exception {
        Class<?> type = find("server.common.Feature", "server.common.Features");
        for (Object f : (List<?>) type.getField("PRODUCTION_FEATURES").get(null)) {
            ObjectNode feature = out.addObject().putPOJO("name", call(f, "featureName")).put("production", true);
            feature.putPOJO("latestProduction", call(f, "latestProduction"));
            feature.putPOJO("latestTesting", call(f, "latestTesting"));
            ArrayNode levels = feature.putArray("levels");
            for (FeatureVersion v : (FeatureVersion[]) call(f, "featureVersions")) {
                levels.addObject().put("level", v.featureLevel())
                    .put("bootstrapMetadataVersionLevel", v.bootstrapMetadataVersion().featureLevel())
                    .putPOJO("dependencies", new TreeMap<>(v.dependencies()));
            }
        }
    }

    private static void records(ObjectNode out) throws Exception {
        ObjectNode metadata = out.putObject("metadata");
        for (MetadataRecordType type : MetadataRecordType.values()) {
            metadata.put(String.valueOf(type.id()), type.name());
        }
        ArrayNode control = out.putArray("control");
        Class<?> types = find("common.record.internal.ControlRecordType", "common.record.ControlRecordType");
        for (Object type : types.getEnumConstants()) {
            control.addObject().put("name", type.toString()).putPOJO("type", call(type, "type"));
        }
    }

    private static void settings(ObjectNode out) throws Exception {
        out.putPOJO("server", publicNames(KafkaConfig.configDef()));
        out.putPOJO("topic", publicNames(LogConfig.configDefCopy()));
        out.putPOJO("client metrics", publicNames(settingsOf(find("server.metrics.ClientMetricsConfigs"))));
        try {
            out.putPOJO("group", publicNames(settingsOf(find("coordinator.group.GroupConfig"))));
        } catch (ClassNotFoundException e) {
            // Groups have settings from 4.0 on.
        }
    }

    private static void lists(ObjectNode out) {
        for (ConfigDef.ConfigKey key : KafkaConfig.configDef().configKeys().values()) {
            if (key.type == ConfigDef.Type.LIST) {
                boolean hasDefault = key.defaultValue instanceof List;
                out.put(key.name, hasDefault ? ConfigDef.convertToString(key.defaultValue, key.type) : "");
            }
        }
    }

    private static List<String> publicNames(ConfigDef settings) {
        return settings.configKeys().values().stream().filter(key -> !key.internalConfig).map(key -> key.name).toList();
    }

    private static ConfigDef settingsOf(Class<?> type) throws Exception {
        try {
            return (ConfigDef) type.getMethod("configDef").invoke(null);
        } catch (NoSuchMethodException e) {
            return (ConfigDef) type.getField("CONFIG_DEF").get(null);
        }
    }

    private static Class<?> find(String... names) throws ClassNotFoundException {
        for (String name : names) {
            try {
                return Class.forName("org.apache.kafka." + name);
            } catch (ClassNotFoundException e) {
                // This release has one of the other names.
            }
        }
        throw new ClassNotFoundException(names[0]);
    }

    private static Object call(Object target, String method) throws Exception {
        return target.getClass().getMethod(method).invoke(target);
    }
}
