package runner;

import java.lang.reflect.Method;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.common.test.api.ClusterTemplate;
import org.apache.kafka.common.test.api.ClusterTest;
import org.apache.kafka.common.test.api.ClusterTests;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.TestDescriptor;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.LauncherDiscoveryRequest;
import org.junit.platform.launcher.PostDiscoveryFilter;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * RunClass CLASS METHODS DIRECTORY runs those cluster tests of a class whose names match the regular expression
 * METHODS, and records their results in the directory. It exits with 0 even if tests have failed.
 */
public final class RunClass {
    private static final long TIMEOUT_MINUTES = 30;

    public static void main(String[] args) {
        Executors.newSingleThreadScheduledExecutor().schedule(RunClass::timeOut, TIMEOUT_MINUTES, TimeUnit.MINUTES);
        try (Recorder recorder = new Recorder(Path.of(args[2]))) {
            LauncherFactory.create().execute(request(args[0], args[1]), recorder);
        } catch (Throwable e) {
            e.printStackTrace();
            exit(1);
        }
        exit(0);
    }

    private static void timeOut() {
        Thread.getAllStackTraces().forEach((thread, stack) -> System.err.println(thread + " " + List.of(stack)));
        System.err.println("The class has not ended within " + TIMEOUT_MINUTES + " minutes.");
        exit(1);
    }

    /** A failed test can leave controllers, threads and shutdown hooks that never end. */
    private static void exit(int status) {
        ProcessHandle.current().children().forEach(ProcessHandle::destroyForcibly);
        Runtime.getRuntime().halt(status);
    }

    private static LauncherDiscoveryRequest request(String className, String methods) {
        PostDiscoveryFilter filter = test -> FilterResult.includedIf(isSelected(test, methods));
        return LauncherDiscoveryRequestBuilder.request()
            .selectors(DiscoverySelectors.selectClass(className))
            .filters(filter)
            .configurationParameter("junit.jupiter.extensions.autodetection.enabled", "true")
            // Kafka's limit of a minute for each test is too short on a busy machine.
            .configurationParameter("junit.jupiter.execution.timeout.mode", "disabled")
            .build();
    }

    private static boolean isSelected(TestDescriptor test, String methods) {
        if (!(test.getSource().orElse(null) instanceof MethodSource source)) {
            return true;
        }
        Method method = source.getJavaMethod();
        boolean startsCluster = method.isAnnotationPresent(ClusterTest.class)
            || method.isAnnotationPresent(ClusterTests.class)
            || method.isAnnotationPresent(ClusterTemplate.class);
        return startsCluster && method.getName().matches(methods);
    }
}
