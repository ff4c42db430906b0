"""The admin port, the metrics and `conclave top`: beside Apache's server, and as agents and dashboards read them."""

import contextlib
import http.client
import itertools
import json
import pty
import ssl

from . import harness, releases
from .ensemble import Ensemble
from .harness import *
from .jute import *
from .keys import Keys, run
from .prometheus import debian_program
from .words import busy

SUPER = {"Authorization": "digest " + SUPER_PASSWORD}
CONSOLE = {"X-Conclave": "console"}

#: What Telegraf, Datadog, Zabbix, Apache's alert rules and its Grafana dashboard read; nothing of Java's heap.
NAMES = """avg_latency max_latency min_latency packets_received packets_sent num_alive_connections outstanding_requests
    znode_count watch_count ephemerals_count approximate_data_size open_file_descriptor_count max_file_descriptor_count
    uptime global_sessions local_sessions synced_followers pending_syncs learners synced_observers quorum_size
    leader_uptime synced_non_voting_followers commit_count proposal_count connection_drop_count connection_rejected
    bytes_received_count diff_count looking_count connection_revalidate_count revalidate_count snap_count followers
    connection_request_count response_bytes watch_bytes sessionless_connections_expired unrecoverable_error_count
    unsuccessful_handshake tls_handshake_exceeded outstanding_tls_handshake auth_failed_count
    process_resident_memory_bytes process_cpu_seconds_total process_open_fds process_max_fds
    process_start_time_seconds""".split()
SUMMARIES = "fsynctime snapshottime election_time follower_sync_time observer_sync_time".split()
PERCENTILES = """readlatency updatelatency proposal_latency quorum_ack_latency server_write_committed_time_ms
    local_write_committed_time_ms""".split()


def fetch(port, path, headers=None, body=None, tls=None):
    """(status, body)."""
    connection = (http.client.HTTPSConnection("localhost", port, timeout=60, context=tls) if tls
                  else http.client.HTTPConnection("127.0.0.1", port, timeout=60))
    try:
        connection.request("GET" if body is None else "POST", path, body, headers or {})
        answer = connection.getresponse()
        return answer.status, answer.read()
    finally:
        connection.close()


def command(server, name):
    return json.loads(fetch(server.admin, "/commands/" + name)[1])


def with_admin(server):
    server.admin = free_port()
    server.settings.update({"admin.enableServer": "true", "admin.serverAddress": "127.0.0.1",
                            "admin.serverPort": server.admin})
    return server


def watched(kinds, **options):
    """An ensemble with admin ports, whose list names the ports for clients."""
    if harness.proving:
        raise Skipped("it is about Conclave's own")
    ensemble = Ensemble(kinds, **options)
    for server in ensemble.servers.values():
        if server.kind == "conclave":
            with_admin(server)
        for id_ in ensemble.ids:
            server.settings[f"server.{id_}"] += ";" + ensemble[id_].hosts
    return ensemble


def samples(text):
    pairs = [line.split(" ") for line in text.splitlines() if not line.startswith("#")]
    expect_equal(len(dict(pairs)), len(pairs), "different samples")
    return {name: float(value) for name, value in pairs}


def expect_names(server, exposed):
    text, monitor = word(server.port, "mntr"), command(server, "monitor")
    # Telegraf gives up at the first line of another form, and keeps the type that a field had first.
    for line in text.splitlines():
        expect(re.match(r"zk_\w+\t[\w.-]+", line), f"a line of mntr: {line!r}")
    told = server.metrics()
    keys = NAMES + [f"{kind}_{name}" for name in SUMMARIES + PERCENTILES for kind in ("avg", "min", "max", "cnt", "sum")]
    keys += [f"{kind}_{name}" for name in PERCENTILES for kind in ("p50", "p95", "p99", "p999")]
    for key in keys:
        kind = float if key.startswith(("avg_", "process_cpu")) else int
        expect_equal((type(monitor.get(key)), type(json.loads(told.get("zk_" + key, "null")))), (kind, kind), key)
    wanted = NAMES + [name + end for name in SUMMARIES + PERCENTILES for end in ("_count", "_sum", '{quantile="0.5"}')]
    wanted += [f'{name}{{quantile="{share}"}}' for name in PERCENTILES for share in (0.9, 0.99)]
    expect_equal([name for name in wanted if name not in samples(exposed)], [], "missing for Prometheus")
    expect(re.match(r"\d+\.\d+\.\d+--\d", monitor["version"]), f"Zabbix cannot cut the version {monitor['version']}")
    # Datadog takes the lines of stat by their places.
    clients, rest = word(server.port, "stat").split("\n\n")
    expect(re.match(r"Zookeeper version: \d+\.\d+\.\d+.*\nClients:\n", clients), clients)
    expect_equal([line.split(":")[0] for line in rest.splitlines()[:8]], [
        "Latency min/avg/max", "Received", "Sent", "Connections", "Outstanding", "Zxid", "Mode", "Node count"], "stat")


def lint(exposed):
    """Apache's names break conventions of Prometheus. Nothing else may be found."""
    promtool = debian_program("promtool")
    own = [line for line in exposed.splitlines(True) if re.match(r"(# \w+ )?(conclave|process)_", line)]
    run(promtool, "check", "metrics", given="".join(own))
    remarks = run(promtool, "check", "metrics", given=exposed, status=3).splitlines()
    expect_equal([line for line in remarks if not re.search(r'"_(total|count)" suffix$|abbreviated units$', line)], [],
                 "promtool's remarks")
    return f"promtool: {len(remarks)} remarks on Apache's names, no other"


def check_metrics():
    with watched("cccc", observers=1, settings={"commitLogCount": 500, "snapshotSizeFactor": -1}) as ensemble:
        for server in ensemble.servers.values():
            server.settings["metricsProvider.className"] = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"
            server.settings["metricsProvider.httpPort"] = free_port()
        ensemble.launch(1)
        wait_until(lambda: word(ensemble[1].port, "ruok"), "the first server runs")
        expect(b'"error" : null' not in fetch(ensemble[1].admin, "/commands/ruok")[1], "a probe passes without a leader")
        expect_equal(command(ensemble[1], "zabstate")["zabstate"], "election", "the state without a leader")
        ensemble.launch(2, 4)
        first = ensemble.wait_serving(1, 2, 4)
        leader, follower = ensemble[first], ensemble[3 - first]
        session = open_session(leader.port)
        moved = open_session(follower.port, session=session.session, password=session_password(session.session))
        for number in range(600):
            moved.post(CREATE, create_(f"/n{number}"))
        expect(not any(moved.reply().error for _ in range(600)), "a create has failed")
        ensemble.start(3)
        for server, wanted in (
            (leader, dict(proposal_count=601, commit_count=601, cnt_quorum_ack_latency=601, snap_count=1, diff_count=2,
                          revalidate_count=1, followers=2, learners=3, looking_count=1, cnt_election_time=1,
                          cnt_updatelatency=0, cnt_server_write_committed_time_ms=601)),
            (follower, dict(commit_count=0, cnt_proposal_latency=601, cnt_updatelatency=600, cnt_follower_sync_time=1,
                            connection_revalidate_count=1, cnt_local_write_committed_time_ms=600)),
            (ensemble[4], dict(cnt_observer_sync_time=1, cnt_follower_sync_time=0)),
        ):
            found = command(server, "monitor")
            expect_timely({key: found[key] for key in wanted} == wanted, f"expected {wanted} in {found}")
            for probe in ("ruok", "leader", "readOnly"):
                expect(b'"error" : null' in fetch(server.admin, "/commands/" + probe)[1], f"the probe {probe}")
            expect_equal(command(server, "leader")["is_leader"], server is leader, "is_leader")
        expect_equal([one["sid"] for one in command(leader, "observers")["observers"]], [4], "observers")
        digests = command(leader, "hash")["digests"]
        expect_equal((len(digests), command(follower, "hash")["digests"]), (4, digests), "digests")
        status, snapshot = fetch(follower.admin, "/commands/snapshot", SUPER)
        expect(status == 200 and b"/n599" in snapshot, f"a follower's snapshot: {snapshot[:200]}")
        expect_equal(fetch(leader.admin, "/commands/restore", SUPER, b"x")[0], 503, "restore in an ensemble")
        exposed = fetch(leader.settings["metricsProvider.httpPort"], "/metrics")[1].decode()
        expect_names(leader, exposed)
        return lint(exposed)


def is_ready(server, tls):
    try:
        return fetch(server.admin, "/readyz", tls=tls)[0] == 200
    except OSError:
        return False


def check_tls():
    keys, strangers, port = Keys(), Keys(), free_port()
    for trusted, status in ((keys, 200), (strangers, 401)):
        settings = {**keys.secure_port(port), **trusted.settings("ssl.quorum"), "clientPort": None,
                    "admin.forceHttps": "true"}
        server = with_admin(Conclave(settings=settings))
        server.launch()
        wait_until(lambda: is_ready(server, ssl.create_default_context(cafile=trusted.trust)), "the server starts")
        nobody = ssl.create_default_context(cafile=trusted.trust)
        expect_equal(fetch(server.admin, "/console/node", CONSOLE, tls=nobody)[0], 401, "nodes without a certificate")
        expect_equal(fetch(server.admin, "/console/node", CONSOLE, tls=trusted.context())[0], status,
                     "nodes with a certificate, which counts only if the port for clients trusts it")
        expect(b'conclave_certificate_end_seconds{store="client"} ' in fetch(server.admin, "/metrics", tls=nobody)[1],
               "the end of the certificate is no metric")
        expect("HTTP" not in (word(server.admin, "GET /commands/ruok HTTP/1.0\r\n\r\n") or ""), "plain HTTP is answered")
        expect("standalone" in run(conclave_tool(), "top", "-s", f"localhost:{port}", *keys.options), "top with TLS")
        expect_equal(server.stop(), 0, "the status at the end")


def check_top():
    with Ensemble("cac") as ensemble:
        leader = ensemble.start()
        top = [conclave_tool(), "top", "--timeout", "20s", "-s", ",".join(one.hosts for one in ensemble.servers.values())]
        rows = json.loads(run(*top, "--json"))["servers"]
        expect_equal([(row["role"], row["behind"], row["watches"]) for row in rows],
                     [(ensemble.role(id_), 0, 0) for id_ in ensemble.ids], "the rows")
        screen, terminal = pty.openpty()
        # A job in the background of a script inherits that Ctrl-C is ignored.
        process = spawn(["env", "--default-signal=INT", *top, "--interval", "100ms"], stdout=terminal)
        os.close(terminal)
        shown = bytearray()

        def shows(text):
            shown.extend(os.read(screen, 65536))
            return text.encode() in shown

        wait_until(lambda: shows("3 of 3 serving"), "top shows all servers")
        ensemble.kill(leader)
        wait_until(lambda: shows("→ leader") and shows("→ unreachable"), "top shows the election", 60)
        expect(end_process(process, signal.SIGINT) in (130, -signal.SIGINT), "Ctrl-C does not end it")
        os.close(screen)
        return shown.split(b"\x1b[H")[-1].decode(errors="replace")


def check_flags():
    process = spawn([conclave_tool(), "quorum", "--base-port", "0", "--admin-port", "0"], text=True,
                    stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    said = "".join(itertools.takewhile(lambda line: "serving clients on" not in line, process.stdout))
    ports = re.findall(r"http://127.0.0.1:(\d+)/console", said)
    expect_equal(len(ports), 3, f"consoles in {said}")
    for port in ports:
        wait_until(lambda: [one["behind"] for one in json.loads(fetch(port, "/console/ensemble", CONSOLE)[1])["members"]]
                   == [0, 0, 0], "each console knows all servers")
    refusal = run(conclave_tool(), "server", "--data-dir", temporary_folder(), "--client-port", "0",
                  "--admin-port", ports[0], status=1)
    expect("is in use" in refusal, refusal)
    end_process(process, signal.SIGTERM)


def form(value):
    """Keys and types, without what differs from run to run."""
    if isinstance(value, dict):
        return {re.sub(r"^-?\d+$", "N", key): form(inner) for key, inner in value.items()}
    if isinstance(value, list):
        return sorted({json.dumps(form(inner), sort_keys=True) for inner in value})
    return type(value).__name__


def check_apache():
    more = releases.debian("servlet-api", "jackson-core", "jackson-databind", "jackson-annotations",
                           *(f"jetty9-{part}" for part in ("server", "servlet", "security", "http", "io", "util")))
    if not all(map(os.path.exists, more)):
        raise Skipped("needs Debian's libjetty9-java, libjackson2-databind-java and libservlet-api-java")
    release = releases.Release(releases.OLDER.version, [releases.OLDER.server] + more, [])
    names = """conf cons dirs dump hash gtmk icfg isro lsnp lead obsr ruok srvr stat voting_view wchc wchp wchs zabstate
        nosuch crst srst orst""".split()
    forms = []
    for kinds in ("ooo", "ccc"):
        with watched(kinds) as ensemble:
            for server in ensemble.servers.values():
                with_admin(server).release = release
            leader = ensemble[ensemble.start()]
            connections = busy(leader)
            for _ in range(128):
                connections[0].ask(SET_DATA, set_data_("/w", b""))
            found = {name: command(leader, name) for name in names}
            if kinds == "ccc":
                for name in ("srvr", "stat"):
                    expect(re.fullmatch("[0-9a-f]{16}", found[name].pop("history")), f"{name} names no history")
            # Apache's leader answers null.
            found["icfg"]["initial_configuration"] = found["icfg"]["initial_configuration"] or ""
            # Apache's server also lists moments at which nobody expires.
            times = found["dump"]["expiry_time_to_session_ids"]
            found["dump"]["expiry_time_to_session_ids"] = {time: ids for time, ids in times.items() if ids}
            forms.append({name: (one["command"], one["error"], form(one)) for name, one in found.items()})
            forms[-1]["bytes"] = fetch(leader.admin, "/commands/ruok")
    apache, ours = forms
    problems = [f"{name}: found {ours[name]},\nexpected {apache[name]}" for name in apache if ours[name] != apache[name]]
    expect(not problems, "\n".join(problems))
    return f"{len(names)} commands"


def write_until_closed(client):
    with contextlib.suppress(Closed, OSError):
        for number in itertools.count():
            client.post(SET_DATA, set_data_("/", b"old"))
            if number > 50:
                client.reply()


def check_large():
    """The slowest read of a client while each view is asked for, in a tree of many nodes, locks and sessions."""
    nodes = int(os.environ.get("INTEROP_NODES", 1_000_000))
    with with_admin(Conclave(settings={"snapCount": 10 ** 9})) as server:
        client = open_session(server.port, timeout=40_000)
        creates = [create_("/q"), create_("/l")] + [create_("/q/qn-", b"item", flags=2)] * nodes
        for number in range(2_000):
            creates += [create_(f"/l/{number}"), create_(f"/l/{number}/lock-", flags=3)]
        for start in range(0, len(creates), 2_000):
            client.call(MULTI, multi_([(CREATE, one) for one in creates[start:start + 2_000]]))

        def slowest(work):
            worker, longest = threading.Thread(target=work), 0
            worker.start()
            while worker.is_alive():
                begin = time.monotonic()
                client.ask(EXISTS, path_watch_("/q"))
                longest = max(longest, time.monotonic() - begin)
            return round(longest * 1000, 1)

        def surveyed():
            return samples(fetch(server.admin, "/metrics")[1].decode()).get("conclave_queue_waiters") == nodes

        times, statuses = {"survey": slowest(lambda: wait_until(surveyed, "the survey ends", 60, 0.1))}, []
        expect(surveyed(), "the metrics lack the queue")
        for view in ("ensemble", "node?path=/q", "recipes", "recipes?from=/l/980", "recipes?path=/q", "sessions"):
            times[view] = slowest(lambda: statuses.append(fetch(server.admin, "/console/" + view, CONSOLE)[0]))
        expect_equal(statuses, [200] * 6, "the views")
        expect_timely(max(times.values()) < 100, f"a read has waited too long, ms: {times}")
        status, snapshot = fetch(server.admin, "/commands/snapshot", SUPER)
        with with_admin(Conclave()) as other:
            threading.Thread(target=write_until_closed, args=(open_session(other.port),), daemon=True).start()
            parts = (snapshot[start:start + 100_000] for start in range(0, len(snapshot), 100_000))
            expect_equal((status, fetch(other.admin, "/commands/restore", SUPER, parts)[0]), (200, 200), "the copy")
            other.kill()
            stat = open_session(other.start().port).ask(EXISTS, path_watch_("/q"))
            expect(f"children={nodes}," in repr(stat), f"the copy after SIGKILL: {stat}")
            expect(open_session(other.port).ask(GET_DATA, path_watch_("/"))[1][0] != b"old", "a write from before is left")
        return f"{nodes} nodes, a snapshot of {len(snapshot)} bytes; slowest read, ms: {times}"


CHECKS = [
    ("admin-metrics", "agents, dashboards and probes find what they read, and the counts are right", check_metrics),
    ("admin-tls", "HTTPS; a certificate shows nodes only if the port for clients takes it", check_tls),
    ("admin-top", "conclave top follows an election among servers of both kinds", check_top),
    ("admin-flags", "--admin-port opens a console at every server, or says why not", check_flags),
]
LONG_CHECKS = [
    ("admin-apache", "the commands have the keys and types of Apache's", check_apache),
    ("admin-large", "the console holds no client up in a large tree; its snapshot is restored", check_large),
]
