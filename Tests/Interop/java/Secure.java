import java.io.FileInputStream;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.ACL;

/**
 * Apache's client, set up by Java's properties.
 *
 * <pre>
 * Secure create HOSTS PATH    makes a long node for its creator alone, reads it, and prints its list
 * Secure move HOSTS PATH      makes an ephemeral node, and prints its session's fate on each server, alive and closed
 * Secure subjects FILE        prints the subject of each certificate, as Apache's server names its owner
 * </pre>
 */
public class Secure {
    static void move(String hosts, String path) throws Exception {
        ZooKeeper client = new ZooKeeper(hosts, 40_000, event -> {});
        client.create(path, new byte[0], ZooDefs.Ids.CREATOR_ALL_ACL, CreateMode.EPHEMERAL);
        long session = client.getSessionId();
        byte[] password = client.getSessionPasswd();
        for (int round = 0; round < 2; round++) {
            for (String host : hosts.split(",")) {
                // This stops the old client without closing its session.
                client.getTestable().injectSessionExpiration();
                client = new ZooKeeper(host, 40_000, event -> {}, session, password);
                try {
                    client.setData(path, new byte[0], -1);
                    System.out.println("resumed");
                } catch (KeeperException.SessionExpiredException expected) {
                    System.out.println("expired");
                }
            }
            client.close();
        }
    }

    public static void main(String[] words) throws Exception {
        if (words[0].equals("move")) {
            move(words[1], words[2]);
            return;
        }
        if (words[0].equals("subjects")) {
            for (Object one : CertificateFactory.getInstance("X.509").generateCertificates(new FileInputStream(words[1]))) {
                System.out.write((((X509Certificate) one).getSubjectX500Principal().getName() + "\n").getBytes("UTF-8"));
            }
            return;
        }
        try (ZooKeeper client = new ZooKeeper(words[1], 40_000, event -> {})) {
            client.create(words[2], new byte[500_000], ZooDefs.Ids.CREATOR_ALL_ACL, CreateMode.PERSISTENT);
            if (client.getData(words[2], false, null).length != 500_000) throw new IllegalStateException("other data");
            for (ACL entry : client.getACL(words[2], null)) {
                System.out.println(entry.getId().getScheme() + ":" + entry.getId().getId());
            }
        }
    }
}
