"""ClickHouse and Patroni on three of our servers, through the death of our leader and of one of their own processes."""

from .programs import *

CLICKHOUSE = """<yandex>
<logger><console>1</console><level>information</level></logger>
<listen_host>127.0.0.1</listen_host><http_port>{port}</http_port><tcp_port>{native}</tcp_port>
<interserver_http_host>127.0.0.1</interserver_http_host><interserver_http_port>{peer}</interserver_http_port>
<path>{folder}/</path><mark_cache_size>67108864</mark_cache_size><timezone>UTC</timezone>
<send_crash_reports><enabled>false</enabled></send_crash_reports>
<zookeeper>{servers}<session_timeout_ms>6000</session_timeout_ms></zookeeper>
<profiles><default/></profiles><quotas><default/></quotas>
<users><default>
    <password/><networks><ip>127.0.0.1</ip></networks><profile>default</profile><quota>default</quota>
</default></users>
</yandex>
"""


class ClickHouse:
    def __init__(self, cluster, name):
        self.cluster, self.port, folder = cluster, free_port(), temporary_folder()
        servers = "".join(f"<node><host>127.0.0.1</host><port>{port}</port></node>" for port in cluster.ports())
        file = write(folder, "config.xml", CLICKHOUSE.format(
            port=self.port, native=free_port(), peer=free_port(), folder=folder, servers=servers))
        self.program = cluster.run(name, ["clickhouse-server", "--config-file=" + file], folder,
                                   {"AWS_EC2_METADATA_DISABLED": "true"})
        self.answers(f"CREATE TABLE events (n UInt64) ENGINE = ReplicatedMergeTree('/events', '{name}') ORDER BY n")

    def answers(self, query, wanted=""):
        self.cluster.until(lambda: ask(self.port, "/", query) == (200, wanted),
                           f"{self.program.name} answers {wanted!r} to {query}")

    def insert(self, block):
        """A thousand rows. Repeating is safe: ClickHouse keeps the hashes of blocks in the ensemble."""
        self.answers(f"INSERT INTO events SELECT number + {block * 1000} FROM numbers(1000)")

    def has(self, blocks):
        self.answers("SELECT count(), uniqExact(n) FROM events", f"{blocks * 1000}\t{blocks * 1000}")

    def leads(self):
        return ask(self.port, "/", "SELECT is_leader AND NOT is_session_expired FROM system.replicas") == (200, "1")


def check_clickhouse():
    if not shutil.which("clickhouse-server"):
        raise Skipped("needs Debian's clickhouse-server")
    with Cluster() as cluster:
        one, two = ClickHouse(cluster, "one"), ClickHouse(cluster, "two")
        one.insert(0)
        two.has(1)

        # ClickHouse begins a new session whenever it loses a connection.
        cluster.kill_leader(sessions_return=False)
        two.insert(0)
        two.insert(1)
        one.has(2)

        old, new = cluster.until(lambda: one.leads() and (one, two) or two.leads() and (two, one), "a replica leads")
        old.program.kill()
        cluster.until(new.leads, "the other replica leads")
        new.insert(2)
        old.program.start()
        old.has(3)
        new.answers("OPTIMIZE TABLE events FINAL")
        for replica in (old, new):
            replica.has(3)
            replica.answers("SELECT count() FROM system.parts WHERE table = 'events' AND active", "1")
        cluster.expect_alive()
        return "ClickHouse " + ask(new.port, "/", "SELECT version()")[1]


class Patroni:
    def __init__(self, cluster, name, tools):
        self.cluster, self.tools = cluster, tools
        self.port, self.api, self.folder = free_port(), free_port(), temporary_folder()
        address, api = f"127.0.0.1:{self.port}", f"127.0.0.1:{self.api}"
        file = write(self.folder, "patroni.yml", json.dumps({
            "scope": "shop", "name": name,
            "zookeeper": {"hosts": cluster.hosts.split(",")},
            "restapi": {"listen": api, "connect_address": api},
            "watchdog": {"mode": "off"},
            "bootstrap": {"dcs": {"ttl": 20, "loop_wait": 2, "retry_timeout": 8}, "initdb": ["no-sync"]},
            "postgresql": {
                "listen": address, "connect_address": address, "bin_dir": tools, "data_dir": self.folder + "/data",
                "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "replicator"}},
                "basebackup": ["no-sync", {"checkpoint": "fast"}],
                "parameters": {"unix_socket_directories": self.folder}}}))
        # PostgreSQL refuses to run as root.
        user = {"user": "postgres", "group": "postgres"} if os.geteuid() == 0 else {}
        if user:
            shutil.chown(self.folder, **user)
        self.program = cluster.run(name, ["patroni", file], self.folder, **user)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()

    def kill(self):
        """Patroni, and then its PostgreSQL, which is in another process group and ends at once on SIGQUIT."""
        if self.program.process:
            self.program.kill()
            path = self.folder + "/data/postmaster.pid"
            if os.path.exists(path):
                with open(path) as file:
                    os.kill(int(file.readline()), signal.SIGQUIT)
                wait_until(lambda: not os.path.exists(path), "PostgreSQL ends")

    def becomes(self, role):
        return self.cluster.until(lambda: ask_json(self.api, "/" + role), f"{self.program.name} is {role}")

    def sql(self, query):
        return subprocess.run([self.tools + "/psql", "-XAt", "-h", "127.0.0.1", "-p", str(self.port), "-U", "postgres", "-c", query],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=30, env={}).stdout.strip()

    def insert(self):
        expect_equal(self.sql("INSERT INTO orders DEFAULT VALUES"), "INSERT 0 1", f"a write at {self.program.name}")

    def has(self, rows):
        self.cluster.until(lambda: self.sql("SELECT count(*) FROM orders") == str(rows), f"{self.program.name} has {rows} rows")


def check_patroni():
    tools = os.path.dirname(max(glob.glob("/usr/lib/postgresql/*/bin/initdb"), default=""))
    if not tools or not shutil.which("patroni"):
        raise Skipped("needs Debian's patroni, python3-kazoo and postgresql")
    with Cluster() as cluster, Patroni(cluster, "one", tools) as one:
        one.becomes("primary")
        expect_equal(one.sql("CREATE TABLE orders (n serial)"), "CREATE TABLE", "a new table")
        with Patroni(cluster, "two", tools) as two:
            two.becomes("replica")
            one.insert()
            two.has(1)

            cluster.kill_leader()
            back = time.time()
            cluster.until(lambda: ask_json(one.api, "/primary").get("dcs_last_seen", 0) > back, "the primary reads its lock again")
            expect_equal(one.becomes("primary")["timeline"], 1, "the timeline after our leader's death")
            one.insert()
            two.has(2)

            one.kill()
            version = two.becomes("primary")["patroni"]["version"]
            cluster.until(lambda: two.sql("SELECT pg_is_in_recovery()") == "f", "the replica is promoted")
            two.insert()
            two.has(3)
            cluster.expect_alive()
            return f"Patroni {version}, PostgreSQL {two.sql('SHOW server_version')}"


CHECKS = []
LONG_CHECKS = [
    ("program-clickhouse", "a replicated table has each row once after our leader and a replica were killed", check_clickhouse),
    ("program-patroni", "the primary stays when our leader is killed, and is replaced when it is killed", check_patroni),
]
