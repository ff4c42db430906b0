import java.util.concurrent.Callable;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderSelector;
import org.apache.curator.framework.recipes.leader.LeaderSelectorListenerAdapter;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.queue.QueueBuilder;
import org.apache.curator.framework.recipes.queue.QueueSerializer;
import org.apache.curator.retry.RetryOneTime;

/** Curator's recipes in use below /curator, for the console to look at. Runs until it is killed. */
public class Scene {
    static void waiting(Callable<?> call) {
        new Thread(new java.util.concurrent.FutureTask<>(call)).start();
    }

    public static void main(String[] words) throws Exception {
        CuratorFramework last = null;
        for (int n = 0; n < 4; n++) {
            var client = CuratorFrameworkFactory.builder().connectString(words[0]).retryPolicy(new RetryOneTime(100))
                .namespace("curator").defaultData(new byte[0]).build();
            client.start();
            last = client;
            var pool = new InterProcessSemaphoreV2(client, "/pool", 2);
            var shared = new InterProcessReadWriteLock(client, "/rw");
            if (n < 2) {
                pool.acquire();
                shared.readLock().acquire();
            } else {
                waiting(() -> pool.acquire());
                waiting(() -> { shared.writeLock().acquire(); return null; });
            }
            new LeaderLatch(client, "/latch", "c" + n).start();
            new LeaderSelector(client, "/selector", new LeaderSelectorListenerAdapter() {
                public void takeLeadership(CuratorFramework unused) throws Exception { Thread.currentThread().join(); }
            }).start();
            waiting(() -> { new DistributedDoubleBarrier(client, "/barrier", 4).enter(); return null; });
        }
        var text = new QueueSerializer<String>() {
            public byte[] serialize(String item) { return item.getBytes(); }
            public String deserialize(byte[] bytes) { return new String(bytes); }
        };
        var ranked = QueueBuilder.builder(last, null, text, "/ranked").buildPriorityQueue(0);
        ranked.start();
        for (int priority : new int[] {9, -3, 1}) ranked.put("item", priority);
        var later = QueueBuilder.builder(last, null, text, "/later").buildDelayQueue();
        later.start();
        later.put("tomorrow", System.currentTimeMillis() + 86_400_000);
        new DistributedAtomicLong(last, "/count", new RetryOneTime(100)).add(4711L);
        var both = new InterProcessReadWriteLock(last, "/both");
        both.writeLock().acquire();
        both.readLock().acquire();

        var asked = new java.util.concurrent.CountDownLatch(1);
        var mutex = new InterProcessMutex(last, "/revocable");
        mutex.makeRevocable(lock -> asked.countDown());
        mutex.acquire();
        asked.await();
        mutex.release();
        Thread.currentThread().join();
    }
}
