import com.sun.security.auth.module.Krb5LoginModule;
import java.io.File;
import java.lang.reflect.InvocationTargetException;
import java.net.URL;
import java.net.URLClassLoader;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import javax.security.auth.Subject;
import javax.security.auth.login.Configuration;

/**
 * {@code WithOptions JARS -DNAME=VALUE... CLASS ARGUMENT...} runs a tool in InteropHost as if its JVM had been started
 * with these system properties, and with the jars in the directory JARS. The properties must name a krb5.conf.
 */
public final class WithOptions {
    private static ClassLoader plugins;

    public static void main(String[] args) throws Throwable {
        Properties before = (Properties) System.getProperties().clone();
        ClassLoader loader = Thread.currentThread().getContextClassLoader();
        try {
            int i = 1;
            for (; args[i].startsWith("-D"); i++) {
                String[] property = args[i].substring(2).split("=", 2);
                System.setProperty(property[0], property[1]);
            }
            Thread.currentThread().setContextClassLoader(plugins(args[0]));
            Configuration.setConfiguration(null);
            readKerberosConfiguration();
            Object rest = Arrays.copyOfRange(args, i + 1, args.length);
            Class.forName(args[i]).getMethod("main", String[].class).invoke(null, rest);
        } catch (InvocationTargetException e) {
            throw e.getCause();
        } finally {
            System.setProperties(before);
            Configuration.setConfiguration(null);
            Thread.currentThread().setContextClassLoader(loader);
        }
    }

    private static ClassLoader plugins(String directory) throws Exception {
        if (plugins == null) {
            List<URL> jars = new ArrayList<>();
            for (File jar : new File(directory).listFiles()) {
                jars.add(jar.toURI().toURL());
            }
            plugins = new URLClassLoader(jars.toArray(new URL[0]), WithOptions.class.getClassLoader());
        }
        return plugins;
    }

    /** Java keeps the first krb5.conf. The only public way to read another one is an option of the LoginModule. */
    private static void readKerberosConfiguration() throws Exception {
        Krb5LoginModule module = new Krb5LoginModule();
        Map<String, String> options = Map.of(
            "refreshKrb5Config", "true", "isInitiator", "false", "useKeyTab", "true",
            "keyTab", "none", "principal", "a@B");
        module.initialize(new Subject(), null, new HashMap<>(), options);
        module.login();
    }
}
