import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.cache.CuratorCacheListener;
import org.apache.curator.framework.recipes.cache.NodeCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.locks.Lease;
import org.apache.curator.framework.recipes.queue.DistributedQueue;
import org.apache.curator.framework.recipes.queue.QueueBuilder;
import org.apache.curator.framework.recipes.queue.QueueConsumer;
import org.apache.curator.framework.recipes.queue.QueueSerializer;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.ExponentialBackoffRetry;
import org.apache.curator.retry.RetryOneTime;
import org.apache.curator.x.discovery.ServiceDiscovery;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.ServiceInstance;
import org.apache.curator.x.discovery.ServiceProvider;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

/**
 * Curator's recipes under the loads of {@code recipe-load}, with the same names and the same line of result.
 *
 * Each line {@code NAME HOSTS SECONDS} of the standard input starts one measurement. The program stays alive between
 * them, so that {@code compare-recipes} can repeat a load until Java has compiled it.
 */
public final class CuratorLoad {
    private static String hosts, folder, result;
    private static double seconds;
    private static final List<CuratorFramework> opened = new ArrayList<>();

    private interface Step { void run() throws Exception; }

    public static void main(String[] words) {
        // The listing of a long queue is larger than the default.
        System.setProperty("jute.maxbuffer", "" + (1 << 28));
        try {
            BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
            for (String line; (line = input.readLine()) != null; ) {
                folder = "/curator-load-" + Long.toHexString(System.nanoTime());
                measure(line.split(" "));
                closeAll();
                deleteSubtree(client().getZookeeperClient().getZooKeeper(), folder);
                closeAll();
                // The next library starts at this line, so the servers must be idle by now.
                System.out.println(result);
            }
        } catch (Exception problem) {
            System.err.println("CuratorLoad: " + problem);
            System.exit(1);
        }
        System.exit(0);
    }

    private static void measure(String[] words) throws Exception {
        String name = words[0];
        hosts = words[1];
        seconds = Double.parseDouble(words[2]);
        if (name.equals("lock")) handoff(name, 1);
        else if (name.equals("two-writes")) twoWrites(name);
        else if (name.equals("lock-per-key")) lockPerKey(name);
        else if (name.startsWith("tasks-")) tasks(name, Integer.parseInt(name.substring(6)));
        else if (name.startsWith("handoff-")) handoff(name, Integer.parseInt(name.substring(8)));
        else if (name.equals("rw-free")) readWrite(name, clients(1), false);
        else if (name.startsWith("rw-readers-")) readWrite(name, clients(Integer.parseInt(name.substring(11))), false);
        else if (name.equals("rw-tasks-1000")) readWrite(name, Collections.nCopies(1_000, client()), false);
        else if (name.equals("rw-mixed-32")) readWrite(name, clients(32), true);
        else if (name.equals("election")) election(name);
        else if (name.startsWith("barrier-")) barrier(name, Integer.parseInt(name.substring(8)));
        else if (name.equals("queue-put")) queuePut(name, 1);
        else if (name.equals("queue-put-64")) queuePut(name, 64);
        else if (name.equals("queue-take")) queueTake(name);
        else if (name.startsWith("fleet-")) fleet(name, numbers(name));
        else if (name.startsWith("leases-")) leases(name, numbers(name));
        else if (name.equals("ids")) ids(name, 1);
        else if (name.equals("ids-64")) ids(name, 64);
        else if (name.equals("counter")) counter(name, 1);
        else if (name.equals("counter-64")) counter(name, 64);
        else if (name.equals("fanout-1000")) fanOut(name, 20, 50);
        else if (name.startsWith("crowd-counter-")) adders(name, size(name));
        else if (name.startsWith("crowd-barrier-")) barrier(name, size(name));
        else if (name.startsWith("crowd-pick-") || name.startsWith("crowd-directory-")) discovery(name, size(name));
        else if (name.startsWith("crowd-cache-")) cache(name, size(name));
        else {
            System.err.println("CuratorLoad: " + name + " is not known");
            System.exit(2);
        }
    }

    /** Ends all sessions, many at a time: they would otherwise expire during a later run. */
    private static void closeAll() throws Exception {
        ExecutorService threads = Executors.newFixedThreadPool(128);
        for (CuratorFramework client : opened) threads.execute(client::close);
        opened.clear();
        threads.shutdown();
        threads.awaitTermination(60, TimeUnit.SECONDS);
    }

    /** Deletes leaves a thousand at a time: one by one that takes longer than the run. */
    private static void deleteSubtree(ZooKeeper client, String path) throws Exception {
        try {
            List<String> names = client.getChildren(path, false);
            for (int first = 0; first < names.size(); first += 1_000) {
                List<Op> deletes = new ArrayList<>();
                for (String name : names.subList(first, Math.min(first + 1_000, names.size()))) {
                    deletes.add(Op.delete(path + "/" + name, -1));
                }
                try {
                    client.multi(deletes);
                } catch (KeeperException.NotEmptyException | KeeperException.NoNodeException notAllLeaves) {
                    for (Op delete : deletes) deleteSubtree(client, delete.getPath());
                }
            }
            client.delete(path, -1);
        } catch (KeeperException.NoNodeException gone) {
            // The server removes empty containers.
        }
    }

    private static CuratorFramework client() throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.newClient(hosts, 30_000, 10_000, new RetryOneTime(100));
        opened.add(client);
        client.start();
        client.blockUntilConnected();
        client.createContainers(folder);
        return client;
    }

    private static List<CuratorFramework> clients(int count) throws Exception {
        List<CuratorFramework> clients = new ArrayList<>();
        for (int i = 0; i < count; i++) clients.add(client());
        return clients;
    }

    private static void tell(String name, double value, String unit) {
        result = String.format(Locale.ROOT, "%s %.5g %s", name, value, unit);
    }

    /** Counts whole turns after a warm-up of one turn and one second at least, as RateWindow.swift does. */
    private static final class RateWindow {
        private static final long WARM_UP = 1_000_000_000L, PATIENCE = 10_000_000_000L;
        private final long length = (long) (seconds * 1e9);
        private final int contenders;
        private long since = System.nanoTime(), runs;
        private boolean isWarm;
        volatile Double rate;

        RateWindow(int contenders) { this.contenders = contenders; }

        synchronized void advance(boolean hasCompleted) {
            if (rate != null) return;
            if (hasCompleted) runs++;
            long passed = System.nanoTime() - since, least = isWarm ? length : WARM_UP;
            boolean isWhole = hasCompleted && (isWarm ? runs % contenders == 0 : runs >= contenders);
            if (passed < (isWhole ? least : least + PATIENCE)) return;
            if (isWarm) rate = runs / (passed / 1e9);
            isWarm = true;
            since += passed;
            runs = 0;
        }
    }

    /** How often a second the steps ran through, each in a thread of its own. Those that wait end with their clients. */
    private static double rate(List<Step> steps) throws Exception {
        RateWindow window = new RateWindow(steps.size());
        AtomicReference<Exception> failure = new AtomicReference<>();
        for (Step step : steps) {
            new Thread(() -> {
                try {
                    while (window.rate == null) {
                        step.run();
                        window.advance(true);
                    }
                } catch (Exception problem) {
                    if (window.rate == null) failure.compareAndSet(null, problem);
                }
            }).start();
        }
        while (window.rate == null) {
            if (failure.get() != null) throw failure.get();
            Thread.sleep(100);
            window.advance(false);
        }
        if (window.rate == 0) throw new IllegalStateException("nothing was completed within the measured time");
        return window.rate;
    }

    private static double median(List<Double> times) {
        Double[] sorted = times.toArray(new Double[0]);
        Arrays.sort(sorted);
        return sorted[sorted.length / 2];
    }

    private static void twoWrites(String name) throws Exception {
        ZooKeeper client = client().getZookeeperClient().getZooKeeper();
        String parent = client.create(folder + "/writes", null, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
        tell(name, rate(List.of(() -> client.delete(
            client.create(parent + "/n-", null, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL_SEQUENTIAL), -1))), "/s");
    }

    private static void lockPerKey(String name) throws Exception {
        CuratorFramework client = client();
        String parent = client.create().forPath(folder + "/keys");
        AtomicLong keys = new AtomicLong();
        tell(name, rate(List.of(() -> {
            InterProcessMutex lock = new InterProcessMutex(client, parent + "/" + keys.incrementAndGet());
            lock.acquire();
            lock.release();
        })), "/s");
    }

    private static void handoff(String name, int count) throws Exception {
        contend(name, clients(count));
    }

    private static void tasks(String name, int count) throws Exception {
        contend(name, Collections.nCopies(count, client()));
    }

    /** Each thread has a mutex of its own: a shared one wakes all its threads at every release, and each lists again. */
    private static void contend(String name, List<CuratorFramework> clients) throws Exception {
        List<Step> steps = new ArrayList<>();
        for (CuratorFramework client : clients) {
            InterProcessMutex lock = new InterProcessMutex(client, folder + "/lock");
            steps.add(() -> {
                lock.acquire();
                lock.release();
            });
        }
        tell(name, rate(steps), "/s");
    }

    /** Each thread has a lock of its own. With writers, a thread takes the write lock in every tenth turn. */
    private static void readWrite(String name, List<CuratorFramework> clients, boolean hasWriters) throws Exception {
        List<Step> steps = new ArrayList<>();
        for (CuratorFramework client : clients) {
            InterProcessReadWriteLock locks = new InterProcessReadWriteLock(client, folder + "/rw");
            AtomicLong turns = new AtomicLong(steps.size());
            steps.add(() -> {
                boolean isWriter = hasWriters && turns.getAndIncrement() % 10 == 0;
                InterProcessMutex lock = isWriter ? locks.writeLock() : locks.readLock();
                lock.acquire();
                lock.release();
            });
        }
        tell(name, rate(steps), "/s");
    }

    private static void election(String name) throws Exception {
        List<Double> times = new ArrayList<>();
        for (int round = 0; round <= 50; round++) {
            String path = folder + "/election-" + round;
            CuratorFramework first = client(), second = client();
            LeaderLatch leader = new LeaderLatch(first, path, "0");
            leader.start();
            leader.await();
            LeaderLatch successor = new LeaderLatch(second, path, "1");
            AtomicLong end = new AtomicLong();
            CountDownLatch led = new CountDownLatch(1);
            successor.addListener(new LeaderLatchListener() {
                @Override public void isLeader() {
                    end.set(System.nanoTime());
                    led.countDown();
                }
                @Override public void notLeader() { }
            });
            successor.start();
            while (second.getChildren().forPath(path).size() < 2) Thread.onSpinWait();
            long begin = System.nanoTime();
            // The session ends with its client.
            first.getZookeeperClient().getZooKeeper().close();
            led.await();
            if (round > 0) times.add((end.get() - begin) / 1e6);
            successor.close();
            second.close();
            first.close();
        }
        tell(name, median(times), "ms");
    }

    private static void barrier(String name, int count) throws Exception {
        List<CuratorFramework> clients = clients(count);
        ExecutorService threads = Executors.newCachedThreadPool();
        List<Double> times = new ArrayList<>();
        for (int round = 0; round <= 10; round++) {
            String path = folder + "/barrier-" + round;
            CountDownLatch start = new CountDownLatch(1), inside = new CountDownLatch(count);
            List<Future<?>> members = new ArrayList<>();
            for (CuratorFramework client : clients) {
                DistributedDoubleBarrier barrier = new DistributedDoubleBarrier(client, path, count);
                members.add(threads.submit(() -> {
                    start.await();
                    barrier.enter();
                    // Curator's enter() waits for ever if it is woken before it counts, and others have left by then.
                    inside.countDown();
                    inside.await();
                    barrier.leave();
                    return null;
                }));
            }
            long begin = System.nanoTime();
            start.countDown();
            for (Future<?> member : members) member.get();
            if (round > 0) times.add((System.nanoTime() - begin) / 1e6);
        }
        threads.shutdown();
        tell(name, median(times), "ms");
    }

    private static final QueueSerializer<byte[]> bytes = new QueueSerializer<>() {
        @Override public byte[] serialize(byte[] item) { return item; }
        @Override public byte[] deserialize(byte[] item) { return item; }
    };

    /** The clients, their tasks, the milliseconds of a job, and the backlog or the limit. */
    private static int[] numbers(String name) {
        return Arrays.stream(name.split("-")).skip(1).mapToInt(Integer::parseInt).toArray();
    }

    private static void fleet(String name, int[] shape) throws Exception {
        tell(name, drain(folder + "/queue", shape, shape[3], 15), "/s");
    }

    /** The lock path makes Curator deliver at least once, as {@code consume} does. */
    private static double drain(String path, int[] shape, int backlog, int patienceSeconds) throws Exception {
        List<CuratorFramework> clients = clients(shape[0]);
        DistributedQueue<byte[]> filling = QueueBuilder.builder(clients.get(0), null, bytes, path).buildQueue();
        filling.start();
        for (int i = 0; i < backlog; i++) filling.put(new byte[100]);
        filling.flushPuts(60, TimeUnit.SECONDS);
        CountDownLatch left = new CountDownLatch(backlog);
        QueueConsumer<byte[]> worker = new QueueConsumer<>() {
            @Override public void consumeMessage(byte[] item) throws Exception {
                Thread.sleep(shape[2]);
                left.countDown();
            }
            @Override public void stateChanged(CuratorFramework client, ConnectionState state) { }
        };
        List<ExecutorService> pools = new ArrayList<>();
        long begin = System.nanoTime();
        for (CuratorFramework client : clients) {
            ExecutorService pool = Executors.newFixedThreadPool(shape[1]);
            pools.add(pool);
            QueueBuilder.builder(client, worker, bytes, path).lockPath(path + "-locks").executor(pool).buildQueue().start();
        }
        left.await(patienceSeconds, TimeUnit.SECONDS);
        double rate = (backlog - left.getCount()) / ((System.nanoTime() - begin) / 1e9);
        pools.forEach(ExecutorService::shutdownNow);
        closeAll();
        return rate;
    }

    private static void leases(String name, int[] shape) throws Exception {
        List<Step> steps = new ArrayList<>();
        for (CuratorFramework client : clients(shape[0])) {
            for (int task = 0; task < shape[1]; task++) {
                InterProcessSemaphoreV2 semaphore = new InterProcessSemaphoreV2(client, folder + "/leases", shape[3]);
                steps.add(() -> {
                    try (Lease lease = semaphore.acquire()) { Thread.sleep(shape[2]); }
                });
            }
        }
        tell(name, rate(steps), "/s");
    }

    private static void queuePut(String name, int threads) throws Exception {
        CuratorFramework client = client();
        DistributedQueue<byte[]> queue =
            QueueBuilder.builder(client, null, bytes, folder + "/queue").putInBackground(false).buildQueue();
        queue.start();
        byte[] item = new byte[100];
        tell(name, rate(Collections.nCopies(threads, () -> queue.put(item))), "/s");
    }

    private static void queueTake(String name) throws Exception {
        CuratorFramework client = client();
        int count = (int) (2_000 * seconds);
        DistributedQueue<byte[]> filling =
            QueueBuilder.builder(client, null, bytes, folder + "/queue").buildQueue();
        filling.start();
        byte[] item = new byte[100];
        for (int i = 0; i < count; i++) filling.put(item);
        filling.flushPuts(60, TimeUnit.SECONDS);
        CountDownLatch taken = new CountDownLatch(count);
        AtomicReference<Long> begin = new AtomicReference<>();
        QueueConsumer<byte[]> consumer = new QueueConsumer<>() {
            @Override public void consumeMessage(byte[] message) { taken.countDown(); }
            @Override public void stateChanged(CuratorFramework client, ConnectionState state) { }
        };
        begin.set(System.nanoTime());
        DistributedQueue<byte[]> draining =
            QueueBuilder.builder(client, consumer, bytes, folder + "/queue").buildQueue();
        draining.start();
        taken.await();
        tell(name, count / ((System.nanoTime() - begin.get()) / 1e9), "/s");
        draining.close();
        filling.close();
    }

    private static void ids(String name, int threads) throws Exception {
        CuratorFramework client = client();
        client.create().forPath(folder + "/ids");
        tell(name, rate(Collections.nCopies(threads, () -> client.create().withMode(CreateMode.PERSISTENT_SEQUENTIAL)
            .forPath(folder + "/ids/id-", new byte[0]))), "/s");
    }

    private static void counter(String name, int threads) throws Exception {
        DistributedAtomicLong counter =
            new DistributedAtomicLong(client(), folder + "/counter", new ExponentialBackoffRetry(1, 8));
        tell(name, rate(Collections.nCopies(threads, () -> {
            while (!counter.increment().succeeded()) Thread.yield();
        })), "/s");
    }

    private static int size(String name) { return Integer.parseInt(name.substring(name.lastIndexOf('-') + 1)); }

    /** An addition that is still waiting at the end counts as far as it has got, so that a starved session shows. */
    private static void adders(String name, int sessions) throws Exception {
        List<Step> steps = new ArrayList<>();
        List<AtomicLong> starts = new ArrayList<>();
        AtomicLong longest = new AtomicLong();
        for (CuratorFramework client : clients(sessions)) {
            DistributedAtomicLong counter =
                new DistributedAtomicLong(client, folder + "/counter", new ExponentialBackoffRetry(1, 8));
            AtomicLong start = new AtomicLong(Long.MAX_VALUE);
            starts.add(start);
            steps.add(() -> {
                start.set(System.nanoTime());
                while (!counter.increment().succeeded()) Thread.yield();
                longest.accumulateAndGet(System.nanoTime() - start.get(), Math::max);
            });
        }
        double rate = rate(steps);
        for (AtomicLong start : starts) longest.accumulateAndGet(System.nanoTime() - start.get(), Math::max);
        if (name.contains("-wait-")) tell(name, longest.get() / 1e6, "ms"); else tell(name, rate, "/s");
    }

    private static void discovery(String name, int count) throws Exception {
        ServiceDiscovery<String> registry = ServiceDiscoveryBuilder.builder(String.class).client(client()).basePath(folder).build();
        for (int i = 0; i < count; i++) {
            registry.registerService(ServiceInstance.<String>builder().name("orders").address("10.0.0.7").port(8080).build());
        }
        ServiceDiscovery<String> services = ServiceDiscoveryBuilder.builder(String.class).client(client()).basePath(folder).build();
        List<Double> times = new ArrayList<>();
        for (int round = 0; round <= 5; round++) {
            long begin = System.nanoTime();
            try (ServiceProvider<String> provider = services.serviceProviderBuilder().serviceName("orders").build()) {
                provider.start();
                if (provider.getInstance() == null) throw new IllegalStateException("the directory is empty");
                if (round > 0) times.add((System.nanoTime() - begin) / 1e6);
                if (!name.startsWith("crowd-pick-")) continue;
                long picks = 0, start = System.nanoTime();
                while (System.nanoTime() - start < seconds * 1e9) {
                    for (int i = 0; i < 100; i++) if (provider.getInstance() != null) picks++;
                }
                tell(name, picks / ((System.nanoTime() - start) / 1e9), "/s");
                return;
            }
        }
        tell(name, median(times), "ms");
    }

    private static void cache(String name, int count) throws Exception {
        CuratorFramework client = client();
        for (int first = 0; first < count; first += 1_000) {
            List<Op> creates = new ArrayList<>();
            for (int i = first; i < Math.min(first + 1_000, count); i++) {
                creates.add(Op.create(folder + "/" + i, new byte[100], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT));
            }
            client.getZookeeperClient().getZooKeeper().multi(creates);
        }
        List<Double> times = new ArrayList<>();
        for (int round = 0; round <= 5; round++) {
            long begin = System.nanoTime();
            CountDownLatch loaded = new CountDownLatch(1);
            try (CuratorCache cache = CuratorCache.build(client, folder)) {
                cache.listenable().addListener(CuratorCacheListener.builder().forInitialized(loaded::countDown).build());
                cache.start();
                loaded.await();
                if (round > 0) times.add((System.nanoTime() - begin) / 1e6);
            }
        }
        tell(name, median(times), "ms");
    }

    private static void fanOut(String name, int sessions, int each) throws Exception {
        List<CuratorFramework> clients = clients(sessions);
        String path = folder + "/value";
        clients.get(0).create().forPath(path, "0".getBytes());
        int rounds = 20;
        AtomicReference<CountDownLatch> arrived = new AtomicReference<>(new CountDownLatch(0));
        AtomicReference<String> wanted = new AtomicReference<>("");
        List<NodeCache> caches = new ArrayList<>();
        for (CuratorFramework client : clients) {
            for (int i = 0; i < each; i++) {
                NodeCache cache = new NodeCache(client, path);
                cache.getListenable().addListener(() -> {
                    if (wanted.get().equals(new String(cache.getCurrentData().getData()))) arrived.get().countDown();
                });
                cache.start(true);
                caches.add(cache);
            }
        }
        List<Double> times = new ArrayList<>();
        for (int round = 1; round <= rounds + 1; round++) {
            wanted.set("" + round);
            CountDownLatch all = new CountDownLatch(sessions * each);
            arrived.set(all);
            long begin = System.nanoTime();
            clients.get(0).setData().forPath(path, ("" + round).getBytes());
            all.await();
            if (round > 1) times.add((System.nanoTime() - begin) / 1e6);
        }
        tell(name, median(times), "ms");
    }
}
