import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;

import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.network.ClientInformation;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.RequestContext;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.utils.internals.SecurityUtils;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.server.authorizer.Action;
import org.apache.kafka.server.authorizer.AuthorizationResult;

/**
 * Asks StandardAuthorizer. Each line of the standard input is one of these, with a tab between the words:
 *
 * <pre>
 * rules   super.users  allow.everyone.if.no.acl.found            begins anew, without ACLs
 * acl     type  pattern  operation  permission  name  principal  host
 * ask     type  operation  name  principal  address              prints true or false
 * any     type  operation  principal  address                    the same, for any resource of the type
 * </pre>
 */
public class Authorize {
    public static void main(String[] args) throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        PrintStream out = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        StandardAuthorizer authorizer = null;
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            String[] w = line.split("\t", -1);
            switch (w[0]) {
                case "rules":
                    authorizer = new StandardAuthorizer();
                    authorizer.configure(Map.of(StandardAuthorizer.SUPER_USERS_CONFIG, w[1],
                        StandardAuthorizer.ALLOW_EVERYONE_IF_NO_ACL_IS_FOUND_CONFIG, w[2]));
                    authorizer.withPluginMetrics(new org.apache.kafka.common.metrics.internals.PluginMetricsImpl(
                        new Metrics(), Map.of()));
                    authorizer.completeInitialLoad();
                    break;
                case "acl":
                    authorizer.addAcl(Uuid.randomUuid(), new StandardAcl(ResourceType.fromCode(code(w[1])), w[5],
                        PatternType.fromCode(code(w[2])), w[6], w[7], AclOperation.fromCode(code(w[3])),
                        AclPermissionType.fromCode(code(w[4]))));
                    break;
                case "ask":
                    ResourcePattern on =
                        new ResourcePattern(ResourceType.fromCode(code(w[1])), w[3], PatternType.LITERAL);
                    Action action = new Action(AclOperation.fromCode(code(w[2])), on, 1, false, false);
                    out.println(authorizer.authorize(client(w[4], w[5]), List.of(action)).get(0)
                        == AuthorizationResult.ALLOWED);
                    break;
                default:
                    out.println(authorizer.authorizeByResourceType(client(w[3], w[4]),
                        AclOperation.fromCode(code(w[2])), ResourceType.fromCode(code(w[1])))
                        == AuthorizationResult.ALLOWED);
            }
        }
        out.flush();
    }

    private static byte code(String word) {
        return Byte.parseByte(word);
    }

    private static RequestContext client(String principal, String address) throws Exception {
        KafkaPrincipal user = SecurityUtils.parseKafkaPrincipal(principal);
        return new RequestContext(new RequestHeader(ApiKeys.METADATA, (short) 0, "", 0), "",
            InetAddress.getByName(address), user, new ListenerName("X"), SecurityProtocol.SSL,
            ClientInformation.EMPTY, false);
    }
}
