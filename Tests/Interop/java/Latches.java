import java.util.concurrent.CountDownLatch;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.retry.RetryOneTime;

/**
 * Curator clients that each lead a LeaderLatch of their own.
 *
 * <p>The arguments are the servers and the number of clients. The output has the line "ready" once every client leads,
 * and the line "lost NUMBER" whenever one steps down.
 */
public final class Latches {
    public static void main(String[] arguments) throws Exception {
        int count = Integer.parseInt(arguments[1]);
        CountDownLatch leading = new CountDownLatch(count);
        for (int index = 0; index < count; index++) {
            int number = index;
            CuratorFramework client = CuratorFrameworkFactory.builder().connectString(arguments[0])
                .sessionTimeoutMs(30_000).ensembleTracker(false).retryPolicy(new RetryOneTime(100)).build();
            client.start();
            LeaderLatch latch = new LeaderLatch(client, "/latches/" + number);
            latch.addListener(new LeaderLatchListener() {
                @Override public void isLeader() { leading.countDown(); }
                @Override public void notLeader() { System.out.println("lost " + number); }
            });
            latch.start();
        }
        leading.await();
        System.out.println("ready");
        System.in.read();
    }
}
