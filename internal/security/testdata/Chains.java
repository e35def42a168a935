import java.io.ByteArrayInputStream;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.*;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.*;
import javax.net.ssl.*;
import org.apache.kafka.clients.admin.AdminClientConfig;
import org.apache.kafka.common.security.ssl.DefaultSslEngineFactory;
import org.apache.kafka.common.utils.internals.AppInfoParser;

/**
 * Records the verdicts for TestChainsAsInKafka, which tells how to run it. The side that verifies is an SSLEngine of
 * Kafka's DefaultSslEngineFactory. Its peer is a plain SSLEngine that sends the chain as it is, because Java's key
 * stores refuse or repair a chain that is out of order.
 *
 * A line of input has, with tabs between them: the name of the case, the host, ssl.endpoint.identification.algorithm,
 * the trust store's file, the key of the peer, and its certificates. The last two are DER in Base64.
 */
public class Chains {
    public static void main(String[] args) throws Exception {
        var out = new StringBuilder("# Kafka " + AppInfoParser.getVersion() + " on OpenJDK "
                + System.getProperty("java.version") + ", recorded by Chains.java\n"
                + "# case, verdict of a client, verdict of a server, server name that the client sends\n");
        for (String line : Files.readAllLines(Path.of(args[0]))) {
            String[] cells = line.split("\t");
            var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", "localhost:1",
                    "ssl.truststore.type", "PEM", "ssl.truststore.location", cells[3],
                    "ssl.keystore.type", "PEM", "ssl.keystore.location", args[1]));
            var values = new HashMap<String, Object>(new AdminClientConfig(settings).values());
            values.put("ssl.client.auth", "required");
            var kafka = new DefaultSslEngineFactory();
            kafka.configure(values);
            SSLEngine client = kafka.createClientSslEngine(cells[1], 9093, cells[2]);
            var names = client.getSSLParameters().getServerNames();
            String name = names == null || names.isEmpty() ? "-" : ((SNIHostName) names.get(0)).getAsciiName();
            out.append(String.join("\t", cells[0], verdict(client, cells),
                    verdict(kafka.createServerSslEngine("localhost", 9093), cells), name)).append("\n");
        }
        Files.writeString(Path.of("testdata/chains-java" + Runtime.version().feature() + ".txt"), out);
    }

    static String verdict(SSLEngine kafka, String[] cells) {
        try {
            var context = SSLContext.getInstance("TLS");
            context.init(new KeyManager[] {new Sender(cells)}, new TrustManager[] {new TrustAll()}, null);
            SSLEngine peer = context.createSSLEngine();
            peer.setUseClientMode(!kafka.getUseClientMode());
            handshake(kafka, peer);
            return "accepts";
        } catch (Exception e) {
            System.err.println(cells[0] + ": " + e);
            return "refuses";
        }
    }

    static void handshake(SSLEngine kafka, SSLEngine peer) throws Exception {
        ByteBuffer toPeer = ByteBuffer.allocate(1 << 17), toKafka = ByteBuffer.allocate(1 << 17);
        kafka.beginHandshake();
        peer.beginHandshake();
        for (int round = 0; round < 50; round++) {
            step(kafka, toKafka, toPeer);
            step(peer, toPeer, toKafka);
        }
        kafka.getSession().getPeerCertificates(); // throws unless the handshake has succeeded
    }

    static void step(SSLEngine engine, ByteBuffer in, ByteBuffer out) throws SSLException {
        engine.wrap(ByteBuffer.allocate(0), out);
        in.flip();
        if (in.hasRemaining()) engine.unwrap(in, ByteBuffer.allocate(1 << 15));
        in.compact();
        for (Runnable task; (task = engine.getDelegatedTask()) != null; ) task.run();
    }

    /** Sender has one chain, and sends it whatever CAs the other side names. */
    static class Sender extends X509ExtendedKeyManager {
        final X509Certificate[] chain;
        final PrivateKey key;

        Sender(String[] cells) throws GeneralSecurityException {
            chain = new X509Certificate[cells.length - 5];
            for (int i = 0; i < chain.length; i++) {
                var der = new ByteArrayInputStream(Base64.getDecoder().decode(cells[5 + i]));
                chain[i] = (X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(der);
            }
            key = KeyFactory.getInstance(chain[0].getPublicKey().getAlgorithm())
                    .generatePrivate(new PKCS8EncodedKeySpec(Base64.getDecoder().decode(cells[4])));
        }

        public String chooseEngineClientAlias(String[] types, Principal[] issuers, SSLEngine engine) { return "key"; }
        public String chooseEngineServerAlias(String type, Principal[] issuers, SSLEngine engine) { return "key"; }
        public X509Certificate[] getCertificateChain(String alias) { return chain; }
        public PrivateKey getPrivateKey(String alias) { return key; }
        public String[] getClientAliases(String type, Principal[] issuers) { return null; }
        public String[] getServerAliases(String type, Principal[] issuers) { return null; }
        public String chooseClientAlias(String[] types, Principal[] issuers, Socket socket) { return null; }
        public String chooseServerAlias(String type, Principal[] issuers, Socket socket) { return null; }
    }

    /** TrustAll leaves the verdict to Kafka's side. */
    static class TrustAll extends X509ExtendedTrustManager {
        public void checkClientTrusted(X509Certificate[] chain, String type) {}
        public void checkServerTrusted(X509Certificate[] chain, String type) {}
        public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket) {}
        public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket) {}
        public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine) {}
        public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine) {}
        public X509Certificate[] getAcceptedIssuers() { return new X509Certificate[0]; }
    }
}
