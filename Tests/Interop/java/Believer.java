import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryOneTime;

/**
 * Curator clients that each hold one lock, and report whether they trust it.
 *
 * <p>The arguments are the session timeout in milliseconds, and then a server and a path for each client. The output has
 * lines of the form "PATH MILLISECONDS true|false", and the line "held" once every client has its lock.
 */
public final class Believer {
    public static void main(String[] arguments) throws Exception {
        for (int index = 1; index < arguments.length; index += 2) {
            String path = arguments[index + 1];
            CuratorFramework client = CuratorFrameworkFactory.builder().connectString(arguments[index])
                .sessionTimeoutMs(Integer.parseInt(arguments[0])).ensembleTracker(false)
                .retryPolicy(new RetryOneTime(100)).build();
            client.getConnectionStateListenable().addListener(
                (ignored, state) -> System.out.println(path + " " + System.currentTimeMillis() + " " + state.isConnected()));
            client.start();
            new InterProcessMutex(client, path).acquire();
        }
        System.out.println("held");
        System.in.read();
    }
}
