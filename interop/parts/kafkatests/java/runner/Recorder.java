package runner;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;

/**
 * Writes a line of JSON for each test to results.partial, and renames that file to results.json at the end. Each test
 * also gets a directory for the logs of its controllers.
 *
 * <p>The variants of a method are named method, method#2 and so on. JUnit's own numbers also count the variants on
 * combined nodes, whose position changes from run to run.
 */
final class Recorder implements TestExecutionListener, AutoCloseable {
    private final Path directory;
    private final PrintWriter out;
    private final Map<String, Integer> variants = new HashMap<>();
    private String current;
    private long startNanos;

    Recorder(Path directory) throws IOException {
        this.directory = directory;
        out = new PrintWriter(Files.newBufferedWriter(directory.resolve("results.partial")), true);
    }

    @Override
    public void executionStarted(TestIdentifier test) {
        if (!test.isTest()) {
            return;
        }
        String method = method(test);
        int variant = variants.merge(method, 1, Integer::sum);
        current = variant == 1 ? method : method + "#" + variant;
        startNanos = System.nanoTime();
        System.setProperty("kstorage.logs", directory.resolve(current).toString());
        System.out.println("=== " + current + ": " + test.getDisplayName());
    }

    @Override
    public void executionSkipped(TestIdentifier test, String reason) {
        write(method(test), SkipCombinedNodes.REASON.equals(reason) ? "combined" : "disabled", 0, reason);
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        String outcome = switch (result.getStatus()) {
            case SUCCESSFUL -> "passed";
            case ABORTED -> "disabled";
            case FAILED -> "failed";
        };
        String trace = result.getThrowable().map(Recorder::stackTrace).orElse("");
        if (test.isTest()) {
            write(current, outcome, (System.nanoTime() - startNanos) / 1_000_000, trace);
        } else if (!trace.isEmpty()) { // The set-up of a class or of a method has failed.
            write(method(test), outcome, 0, trace);
        }
    }

    @Override
    public void close() throws IOException {
        out.close();
        if (out.checkError()) {
            throw new IOException("cannot write the results to " + directory);
        }
        Files.move(directory.resolve("results.partial"), directory.resolve("results.json"));
    }

    private void write(String name, String outcome, long millis, String detail) {
        out.println(JsonNodeFactory.instance.objectNode()
            .put("name", name).put("outcome", outcome).put("millis", millis).put("detail", detail));
    }

    private static String method(TestIdentifier test) {
        return test.getSource().orElse(null) instanceof MethodSource source ? source.getMethodName() : "class";
    }

    private static String stackTrace(Throwable e) {
        StringWriter text = new StringWriter();
        e.printStackTrace(new PrintWriter(text));
        return text.toString();
    }
}
