import java.io.ByteArrayOutputStream;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.Map;
import java.util.TreeMap;
import javax.security.auth.x500.X500Principal;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.security.JaasContext;
import org.apache.kafka.common.security.ssl.SslPrincipalMapper;

/**
 * Asks Java how it writes the names of certificates, and Kafka what ssl.principal.mapping.rules make of them and how it
 * reads sasl.jaas.config. Run it in this directory with the jars of Kafka:
 *
 *   java -cp "$KAFKA/libs/*" Record.java names > names.txt
 *   java -cp "$KAFKA/libs/*" Record.java rules > rules.txt
 *   java -cp "$KAFKA/libs/*" Record.java jaas > jaas.txt
 *
 * They were recorded with OpenJDK 25.0.3 and Apache Kafka 4.4.0. OpenJDK 17 reads every text of a name as
 * UTF-8, even if it is of a type that is not. The columns are cut at tabs, texts are quoted Go strings:
 *
 *   names.txt   DER of the name, in hex    the name
 *   rules.txt   rules    name    the name of the principal, or - if Kafka refuses the rules or the client
 *   jaas.txt    setting    the LoginModule, then each option and its value, or - if Kafka refuses the setting
 */
public class Record {
    static final int UTF8 = 0x0c, NUMERIC = 0x12, PRINTABLE = 0x13, T61 = 0x14, IA5 = 0x16, GENERAL = 0x1b, UNIVERSAL = 0x1c, BMP = 0x1e;
    static final String CN = "550403", SERIAL = "550405", C = "550406", L = "550407", ST = "550408", STREET = "550409", O = "55040a",
            OU = "55040b", TITLE = "55040c", SURNAME = "550404", GIVEN = "55042a", EMAIL = "2a864886f70d010901",
            UID = "0992268993f22c640101", DC = "0992268993f22c640119", UNKNOWN = "2a030405";

    static byte[] der(int tag, byte[]... parts) {
        var content = new ByteArrayOutputStream();
        for (byte[] part : parts) content.writeBytes(part);
        var out = new ByteArrayOutputStream();
        out.write(tag);
        int size = content.size();
        if (size > 127) out.write(size > 255 ? 0x82 : 0x81);
        if (size > 255) out.write(size >> 8);
        out.write(size);
        out.writeBytes(content.toByteArray());
        return out.toByteArray();
    }

    static byte[] value(String type, int tag, String text) {
        Charset charset = switch (tag) {
            case UTF8 -> StandardCharsets.UTF_8;
            case BMP -> StandardCharsets.UTF_16BE;
            default -> StandardCharsets.ISO_8859_1;
        };
        return der(0x30, der(0x06, HexFormat.of().parseHex(type)), der(tag, text.getBytes(charset)));
    }

    /** Records a name with these parts; each is a set of values. */
    static void name(byte[]... parts) {
        byte[] name = der(0x30, parts);
        row(HexFormat.of().formatHex(name), quote(new X500Principal(name).getName()));
    }

    static byte[] part(byte[]... values) {
        return der(0x31, values);
    }

    static byte[] part(String type, String text) {
        return part(value(type, UTF8, text));
    }

    static void names() {
        name();
        name(part(C, "DE"), part(ST, "Bayern"), part(L, "M\u00fcnchen"), part(O, "Example GmbH"), part(OU, "Kafka"), part(CN, "node-1"));
        name(part(CN, "first"), part(CN, "second"));
        name(part(DC, "org"), part(DC, "example"), part(UID, "alice"));
        name(part(value(DC, IA5, "org")), part(value(DC, IA5, "example")), part(value(CN, PRINTABLE, "a b")));
        name(part(value(EMAIL, IA5, "a@example.org")), part(CN, "a"));
        name(part(EMAIL, "\u00e4@example.org"));
        name(part(SERIAL, "123"), part(STREET, "Main Street 1"), part(TITLE, "Dr."), part(SURNAME, "Doe"), part(GIVEN, "Jane"));
        name(part(UNKNOWN, "x"));
        name(part(value(OU, UTF8, "a"), value(CN, UTF8, "b")));
        name(part(value(CN, UTF8, "b"), value(OU, UTF8, "a"), value(EMAIL, IA5, "c")), part(O, "d"));
        for (String text : new String[]{"", " ", "  ", " a", "a ", "  a  b  ", "#a", "a#", "a,b", "a+b", "a=b", "\"a\"", "a\\b", "<a>", "a;b", "a/b",
                "a\\", "\\ ", ", ", " ,", "a\u0000b", "\u0000", "a\nb", "a\n", "\r", "\ra\r", "\ta\t", "a\r\n ", "\u00a0a\u00a0", "\u007f",
                "M\u00fcller \u00df", "\u0130\u0131", "\u65e5\u672c", "\ud83d\ude00", "*.example.org", "a:b@c!d%e&f_g", "x".repeat(200)}) {
            name(part(CN, text));
        }
        for (int tag : new int[]{PRINTABLE, T61, IA5, GENERAL, NUMERIC, UNIVERSAL, BMP, 0x17, 0x04, 0x1a, 0x80 | 0x0c}) {
            name(part(value(CN, tag, "a b")));
            name(part(value(CN, tag, "\u00e4, 1")));
        }
        name(part(value(CN, BMP, "\u65e5\u672c")));
    }

    static void rules() {
        String node = "CN=node,OU=Kafka,O=Example,C=DE";
        String umlaut = "CN=M\u00fcller Stra\u00dfe \u0130 \u039f\u03a3,O=x";
        // The rules of Kafka's documentation.
        String all = "RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/,"
                + "RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/L,"
                + "RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/L,"
                + "DEFAULT";
        for (String name : new String[]{"CN=serviceuser,OU=ServiceUsers,O=Unknown,L=Unknown,ST=Unknown,C=Unknown",
                "CN=adminUser,OU=Admin,O=Unknown,L=Unknown,ST=Unknown,C=Unknown", "OU=a,CN=Kafka.1,O=b", "O=Example", ""}) {
            rule(all, name);
        }
        for (String text : new String[]{"DEFAULT", "", " ", ",", "DEFAULT,", " DEFAULT , DEFAULT ", "default", "DEFAULTS", "DEFAULT DEFAULT", "RULE:a/b/",
                "RULE:.*/x/,DEFAULT", "RULE:.*/x/ , DEFAULT", "RULE:^.*$/x/X", "RULE:^.*$/x/LU", "RULE:^.*$/x", "RULE:^.*$", "RULE:", "RULE://", "RULE:^.*$//",
                "RULE:^.*$/x/L/", "RULE:^.*$/X/L", "RULE:^.*$/x/U", "RULE:^.*$/x/ L", "x,DEFAULT", "RULE:^CN=(.*?),.*$/$1/",
                // The whole name must match, then each match in it is replaced.
                "RULE:CN=(.*?)/$1/", "RULE:CN=(.*?),.*/$1/", "RULE:.*/admin/", "RULE:(.*)/$1/", "RULE:(.*)/<$1>/", "RULE:.*?/x/", "RULE:^.*?/x/",
                "RULE:(CN|OU|O|C)=([^,]*),?/$2./", "RULE:([^,]*,?)*/x/", "RULE:.|.*/x/", "RULE:[^,]*|.*/x/", "RULE:\\b|.*/-/", "RULE:\\w*|.*/-/",
                "RULE:^CN=(node|nod)(.*)$/$2/", "RULE:^CN=(nod|node)(.*)$/$2/", "RULE:a*|.*/-/",
                // What stands in place of it.
                "RULE:^CN=(.*?),.*$/$0/", "RULE:^CN=(.*?),.*$/$01/", "RULE:^CN=(.*?),.*$/$12/", "RULE:^CN=(.*?),.*$/$2/", "RULE:^CN=(.*?),.*$/a$/",
                "RULE:^CN=(.*?),.*$/$x/", "RULE:^CN=(.*?),.*$/\\$1/", "RULE:^CN=(.*?),.*$/a\\/$1\\\\b/", "RULE:^CN=(.*?),.*$/a\\b/", "RULE:^.*$/$1/",
                "RULE:^CN=(x)?(.*?),.*$/[$1]$2/", "RULE:^CN=(.*?),.*$/a,b/", "RULE:^CN=(.*?),.*$/ $1 /", "RULE:^CN=(?<n>.*?),.*$/${n}/",
                // Patterns.
                "RULE:^CN=(?:node),(.*)$/$1/", "RULE:^CN=node\\/?,(.*)$/$1/", "RULE:^CN=[^,&&[^a]]*,.*$/x/", "RULE:^CN=[[:alpha:]]*,.*$/x/",
                "RULE:^CN=[[a-z]]*,.*$/x/", "RULE:^CN=\\p{Lower}*,.*$/x/", "RULE:^CN=\\Qnode\\E,.*$/x/", "RULE:^CN=\\x6eode,.*$/x/", "RULE:^(.)N=\\1.*$/x/",
                "RULE:^(?=CN).*$/x/", "RULE:^(?!CN).*$/x/", "RULE:^CN=(?>node),.*$/x/", "RULE:^CN=.*+$/x/", "RULE:(?i)^cn=(.*?),.*$/$1/",
                "RULE:^CN=[]n]ode,.*$/x/", "RULE:^CN=[^]x]ode,.*$/x/", "RULE:^CN=[n-]ode,.*$/x/", "RULE:^CN=n{1}ode,.*$/x/", "RULE:^CN=node{,.*$/x/",
                "RULE:^CN=node,OU=Kafka,O=Example,C=DE\\Z/x/", "RULE:^CN=(node/$1/", "RULE:^CN=\\h*node,.*$/x/", "RULE:*/x/", "RULE:.*)|(.*/x/", "RULE:^CN=\\w+\\,.*\\=DE$/x/",
                // From configurations that people have published.
                "RULE:^CN=([^,]+).*$/$1/,DEFAULT", "RULE:^.*[Cc][Nn]=([^,]+),.*$/$1/L DEFAULT",
                "RULE:.*CN=(node)([^a-zA-Z0-9._-].*)?$/$1/", "RULE:^CN=([a-zA-Z0-9._-]+),.*$/$$1/,DEFAULT", "RULE:^(node)$/$1,DEFAULT"}) {
            rule(text, node);
        }
        for (String text : new String[]{"RULE:^CN=(.*?),.*$/$1/L", "RULE:^CN=(.*?),.*$/$1/U", "RULE:^CN=(\\w*).*$/$1/", "RULE:^CN=(.*?)\\b.*$/$1/",
                "RULE:^CN=M\u00fc(.).*$/$1/"}) {
            rule(text, umlaut);
        }
        for (String text : new String[]{"RULE:^CN=.*$/x/,DEFAULT", "RULE:^CN=a$/x/,DEFAULT", "RULE:^CN=a\\s*$/x/,DEFAULT"}) {
            for (String name : new String[]{"CN=a", "CN=a\n", "CN=a\r", "CN=a\u0085", "CN=a\u2028", "CN=a\u000b"}) rule(text, name);
        }
    }

    static void rule(String rules, String name) {
        String result;
        try {
            result = quote(SslPrincipalMapper.fromRules(rules).getName(name));
        } catch (Exception e) {
            result = "-";
        }
        row(quote(rules), quote(name), result);
    }

    static void jaas() {
        String[] options = {"", "a=\"b\"", "a='b'", "a=b", "a = \"b\" c\n=\t'd'", "a=\"1\"b=\"2\"", "a=\"1\" a=\"2\"", "\"user_a@b.c\"=\"d\"", "user_a@b=\"c\"",
                "user_a.b-c_d$=\"e\"", "user_\u00e4=\"\u00df\"", "a=\u00e4", "user_1=\"b\"", "1a=\"b\"", "-a=\"b\"", "a=1", "a=1b", "a=b1", "a=-b", "a=-1", "a=.5", "a=b.c", "a=b-c",
                "a=b/c", "a=b!c", "a=b#c", "a=b:c", "a=b,c", "a=b+c", "a=b\\c", "a=\u4e00", "a=\"\"", "a=''", "a=\"'\"", "a='\"'", "a=\"\\\"\"", "a=\"\\\\\"", "a=\"\\'\"",
                "a=\"\\n\\t\\r\\f\\b\\a\\v\"", "a=\"\\x41\\u0041\"", "a=\"\\101\\60\\0601\\400\\377\\7x\"", "a=\"\\8\"", "a=\"b\nc\"", "a=\"b\\\nc\"", "a=\"b\rc\"", "a=\"b",
                "a=\"b;c=d\"", "a=\"//b\"", "a=\"/*b*/\"", "a=\"b\" // c\n", "a=\"b\" // c", "a=\"b\" /* c */ d=\"e\"", "a=\"b\" /* c ; */", "a=\"b\" / c\n", "a=\"b\" /c", "a /* x */ = /* y */ \"b\"",
                "a=\"\u00e9\u4e00\ud83d\ude00\"", "a=", "a", "=\"b\"", "a==\"b\"", "a=\"b\"=", "a=\"b\";", "a=\"b\",c=\"d\"", "a=\"b\"\u00a0c=\"d\"", "a=\"b\"\u000bc=\"d\"", "a=\"\u0001\"",
                "a=\"\t \"", "a=b\u0001c=d", "a=b\"c\"", "a=\"b\"c", "a=true", "a=b;c"};
        for (String option : options) entry("x.Module required " + option + ";");
        for (String text : new String[]{"", " ", ";", "x.Module", "x.Module required", "x.Module;", "x.Module REQUIRED;", "x.Module wanted;", "\"x.Module\" 'required';", "x.Module required;;",
                "x.Module required; y.Module required;", "x.Module required; // y", "// x\nx.Module required;", "x$Y required;", "x/Y required;", "1 required;", "x.Module required a=b; c"}) {
            entry(text);
        }
    }

    static void entry(String text) {
        String result;
        try {
            var module = JaasContext.loadClientContext(Map.of("sasl.jaas.config", new Password(text))).configurationEntries().get(0);
            StringBuilder b = new StringBuilder(quote(module.getLoginModuleName()));
            new TreeMap<String, Object>(module.getOptions()).forEach((k, v) -> b.append('\t').append(quote(k)).append('\t').append(quote((String) v)));
            result = b.toString();
        } catch (Exception e) {
            result = "-";
        }
        row(quote(text), result);
    }

    static String quote(String s) {
        StringBuilder b = new StringBuilder("\"");
        s.codePoints().forEach(c -> {
            if (c == '"' || c == '\\') b.append('\\').appendCodePoint(c);
            else if (c >= ' ' && c <= '~') b.appendCodePoint(c);
            else b.append(String.format(c < 0x10000 ? "\\u%04x" : "\\U%08x", c));
        });
        return b.append('"').toString();
    }

    static void row(String... cells) {
        System.out.println(String.join("\t", cells));
    }

    public static void main(String[] args) {
        switch (args[0]) {
            case "names" -> names();
            case "rules" -> rules();
            default -> jaas();
        }
    }
}
