package kafka.server;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.URLConnection;
import java.nio.channels.ServerSocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Map;
import java.util.Properties;
import java.util.StringJoiner;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.server.ServerSocketFactory;

/**
 * Runs `kstorage start` with the configuration that Kafka's test kit has made for a controller. The system property
 * kstorage.program names the program, and kstorage.logs the directory for its configuration and its log.
 */
final class KstorageProcess {
    private static final String HOST = "localhost";
    private static final String JAAS_PROPERTY = "java.security.auth.login.config";
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    /** While a process is spawned, it has copies of this JVM's sockets, so a closed socket still holds its port. */
    private static final Object SPAWN = new Object();

    private final KafkaConfig config;
    private final ServerSocketFactory kitSockets;
    private final Map<String, Socket> reservations = new ConcurrentHashMap<>();
    private Socket metricsReservation;
    private volatile Process process;

    KstorageProcess(KafkaConfig config, ServerSocketFactory kitSockets) {
        this.config = config;
        this.kitSockets = kitSockets;
    }

    /** Returns when all listeners accept connections. */
    synchronized void start() throws IOException, InterruptedException {
        if (isRunning()) {
            return;
        }
        Path logs = Files.createDirectories(Path.of(System.getProperty("kstorage.logs")));
        Path file = Files.createTempFile(logs, "controller-" + config.nodeId() + "-", ".properties");
        try (OutputStream out = Files.newOutputStream(file)) {
            properties().store(out, null);
        }
        Path log = Path.of(file + ".log");
        if (metricsReservation == null) {
            metricsReservation = reserve(0);
        }
        ProcessBuilder builder = new ProcessBuilder(
            System.getProperty("kstorage.program"), "start", "--metrics-listen", metricsAddress(), file.toString());
        builder.redirectErrorStream(true).redirectOutput(log.toFile());
        String jaas = System.getProperty(JAAS_PROPERTY);
        if (jaas != null) {
            builder.environment().put("KAFKA_OPTS", "-D" + JAAS_PROPERTY + "=" + jaas);
        }
        synchronized (SPAWN) {
            process = builder.start();
        }
        for (String listener : reservations.keySet()) {
            awaitListener(port(listener), log);
        }
    }

    /** Fails the test if kstorage has crashed, or does not stop. */
    synchronized void stop() throws InterruptedException {
        Process stopping = process;
        if (stopping == null) {
            return;
        }
        process = null;
        stopping.destroy();
        if (!stopping.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
            stopping.destroyForcibly();
            throw new IllegalStateException("kstorage has ignored SIGTERM for " + TIMEOUT);
        }
        if (stopping.exitValue() != 0) {
            throw new IllegalStateException("kstorage has exited with status " + stopping.exitValue());
        }
    }

    void awaitExit() throws InterruptedException {
        Process current = process;
        if (current != null) {
            current.waitFor();
        }
    }

    boolean isRunning() {
        Process current = process;
        return current != null && current.isAlive();
    }

    int port(String listener) {
        return reservations.get(listener).getLocalPort();
    }

    /** Returns the value of a metric without labels. */
    synchronized long counter(String name) {
        try {
            URLConnection connection = URI.create("http://" + metricsAddress() + "/metrics").toURL().openConnection();
            // An idle connection would keep a thread, which the kit reports as a leak.
            connection.setRequestProperty("Connection", "close");
            try (InputStream body = connection.getInputStream()) {
                return new String(body.readAllBytes(), StandardCharsets.UTF_8).lines()
                    .filter(line -> line.startsWith(name + " "))
                    .mapToLong(line -> Long.parseLong(line.substring(name.length() + 1)))
                    .findFirst()
                    .orElseThrow(() -> new IllegalStateException("kstorage has no metric " + name));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private String metricsAddress() {
        return HOST + ":" + metricsReservation.getLocalPort();
    }

    private Properties properties() throws IOException {
        Properties properties = new Properties();
        config.originals().forEach((key, value) -> {
            if (value != null) {
                properties.setProperty(key, text(value));
            }
        });
        StringJoiner listeners = new StringJoiner(",");
        for (String listener : properties.getProperty("listeners").split(",")) {
            String name = listener.substring(0, listener.indexOf(':'));
            if (!reservations.containsKey(name)) {
                reservations.put(name, takeOverPort(name));
            }
            listeners.add(name + "://" + HOST + ":" + port(name));
        }
        properties.setProperty("listeners", listeners.toString());
        return properties;
    }

    private static String text(Object value) {
        if (value instanceof Password password) {
            return password.value();
        }
        if (value instanceof Class<?> type) {
            return type.getName();
        }
        if (value instanceof Collection<?> list) {
            return list.stream().map(KstorageProcess::text).collect(Collectors.joining(","));
        }
        return value.toString();
    }

    /** The kit configures port 0, but already listens on the port that it has given to the other nodes. */
    private Socket takeOverPort(String listener) throws IOException {
        ServerSocketChannel listening = kitSockets.openServerSocket(listener, new InetSocketAddress(HOST, 0), 1, -1);
        int port = listening.socket().getLocalPort();
        synchronized (SPAWN) {
            listening.close();
            return reserve(port);
        }
    }

    /** Binds a socket that does not listen. kstorage can still bind its port, but Linux gives it to no other caller. */
    private static Socket reserve(int port) throws IOException {
        Socket reservation = new Socket();
        reservation.setReuseAddress(true);
        reservation.bind(new InetSocketAddress(HOST, port));
        return reservation;
    }

    private void awaitListener(int port, Path log) throws IOException, InterruptedException {
        Instant deadline = Instant.now().plus(TIMEOUT);
        while (process.isAlive() && Instant.now().isBefore(deadline)) {
            try {
                new Socket(HOST, port).close();
                return;
            } catch (ConnectException notYet) {
                Thread.sleep(20);
            }
        }
        process.destroyForcibly();
        process = null;
        throw new IOException("kstorage has not started: " + Files.readString(log));
    }
}
