import java.io.BufferedReader;
import java.io.File;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.X509KeyManager;
import javax.security.auth.login.Configuration;
import org.apache.zookeeper.server.ServerCnxnFactory;
import org.apache.zookeeper.server.ZooKeeperServer;
import org.apache.zookeeper.server.auth.ProviderRegistry;
import org.apache.zookeeper.server.auth.X509AuthenticationProvider;
import org.apache.zookeeper.util.PemReader;

/**
 * Apache's server, which takes other stores and login files without a new JVM.
 *
 * <pre>
 * Referee FOLDER PORT SECURE_PORT     reads commands, their words separated by tabs, and answers each with a line
 *
 * set KEY=VALUE...                    Java's properties, in place of those that were set before
 * write TYPE FILE PASSWORD KEY_PASSWORD ENTRY...
 *                                     makes a store; an entry is a certificate's file, or KEY_FILE,CERTIFICATE_FILE,...
 * stores                              loads the stores for new connections
 * logins                              loads the login file for new connections
 * </pre>
 *
 * The answer is "ok", or "failed" with the reason.
 */
public class Referee {
    private static final List<String> keys = new ArrayList<>();
    private static ServerCnxnFactory plain;

    public static void main(String[] arguments) throws Exception {
        ZooKeeperServer server = new ZooKeeperServer(new File(arguments[0]), new File(arguments[0]), 2000);
        plain = listen(arguments[1], false);
        plain.startup(server);
        listen(arguments[2], true).startup(server, false);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            try {
                System.out.println(perform(line.split("\t", -1)));
            } catch (Exception problem) {
                Throwable cause = problem instanceof InvocationTargetException ? problem.getCause() : problem;
                System.out.println("failed " + cause.toString().replaceAll("\\s+", " "));
            }
        }
        System.exit(0);
    }

    private static ServerCnxnFactory listen(String port, boolean isSecure) throws Exception {
        ServerCnxnFactory factory = ServerCnxnFactory.createFactory();
        factory.configure(new InetSocketAddress("127.0.0.1", Integer.parseInt(port)), 0, -1, isSecure);
        return factory;
    }

    private static String perform(String[] words) throws Exception {
        switch (words[0]) {
            case "set":
                keys.forEach(System::clearProperty);
                keys.clear();
                for (String word : Arrays.copyOfRange(words, 1, words.length)) {
                    String[] pair = word.split("=", 2);
                    keys.add(pair[0]);
                    System.setProperty(pair[0], pair[1]);
                }
                return "ok";
            case "write":
                write(words[1], words[2], words[3], words[4], Arrays.copyOfRange(words, 5, words.length));
                return "ok";
            case "stores":
                ProviderRegistry.reset();
                X509AuthenticationProvider provider = (X509AuthenticationProvider) ProviderRegistry.getProvider("x509");
                // Each getter throws if its store could not be loaded.
                provider.getTrustManager();
                return hasKey(provider.getKeyManager()) ? "ok" : "failed no key";
            case "logins":
                Configuration.setConfiguration(null);
                plain.login = null;
                Method configure = ServerCnxnFactory.class.getDeclaredMethod("configureSaslLogin");
                configure.setAccessible(true);
                configure.invoke(plain);
                return "ok";
            default:
                throw new IllegalArgumentException(words[0]);
        }
    }

    private static boolean hasKey(X509KeyManager manager) {
        for (String algorithm : List.of("RSA", "EC")) {
            if (manager.getPrivateKey(manager.chooseServerAlias(algorithm, null, null)) != null) return true;
        }
        return false;
    }

    private static void write(String type, String path, String password, String keyPassword, String[] entries)
            throws Exception {
        KeyStore store = KeyStore.getInstance(type);
        store.load(null, null);
        for (String entry : entries) {
            String[] files = entry.split(",");
            String alias = "entry" + store.size();
            if (files.length == 1) {
                store.setCertificateEntry(alias, certificate(entry));
                continue;
            }
            Certificate[] chain = new Certificate[files.length - 1];
            for (int index = 0; index < chain.length; index++) chain[index] = certificate(files[index + 1]);
            PrivateKey key = PemReader.loadPrivateKey(new File(files[0]), Optional.empty());
            store.setKeyEntry(alias, key, keyPassword.toCharArray(), chain);
        }
        try (OutputStream output = new FileOutputStream(path)) {
            store.store(output, password.toCharArray());
        }
    }

    private static Certificate certificate(String path) throws Exception {
        try (InputStream input = new FileInputStream(path)) {
            return CertificateFactory.getInstance("X.509").generateCertificate(input);
        }
    }
}
