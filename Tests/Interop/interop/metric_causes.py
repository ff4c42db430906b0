"""Every metric is true: a scene makes the thing happen and sees the number. A metric that no scene moves fails the check."""

import contextlib
import os
import resource
import socket
import struct
import sys
import time
from pathlib import Path

from . import harness, jute
from . import metric_scenes as scenes
from .admin import watched
from .authority import DAY
from .harness import Failure, expect, wait_until, word
from .keys import run
from .metric_reader import POSITIVE, Between, MetricReader
from .metric_scenes import PATIENCE, TOLERANT, post_writes, session, standalone, write


def milliseconds_since(begin):
    return 1000 * (time.monotonic() - begin)


def requests(reader):
    server = standalone().start()
    word(server.port, "srst")
    before, begin = reader.scrape(server), time.monotonic()
    client = session(server)
    reader.see(server, bytes_received_count=before["bytes_received_count"] + 49, connection_request_count=1,
               non_mtls_local_conn_count=before["non_mtls_local_conn_count"] + 1, non_mtls_remote_conn_count=0,
               num_alive_connections=1, global_sessions=1)
    client.call(jute.CREATE, jute.create_("/a", b"12345", flags=1))
    client.call(jute.GET_DATA, jute.path_watch_("/a", True))
    for path, mode in (("/persistent", 0), ("/recursive", 1)):
        client.call(jute.ADD_WATCH, jute.string_(path) + jute.int_(mode))
    reader.see(server, znode_count=before["znode_count"] + 1, ephemerals_count=1, watch_count=4,
               approximate_data_size=before["approximate_data_size"] + 7, last_client_response_size=20)
    client.call(jute.DELETE, jute.path_version_("/a"))
    taken = Between(0.001, milliseconds_since(begin))
    reader.see(server, ephemerals_count=0, watch_count=3, watch_bytes=30, packets_received=6, packets_sent=7,
               response_bytes=22 + 93 + 20 + 20 + 16, min_client_response_size=16, max_client_response_size=93,
               readlatency_count=3, updatelatency_count=2, updatelatency_sum=taken, avg_latency=taken,
               local_write_committed_time_ms_count=2, server_write_committed_time_ms_count=1, conclave_epoch_transactions=3)
    reader.see_role(server, "standalone")
    word(server.port, "srst")
    reader.see(server, packets_sent=0, max_latency=0, max_client_response_size=-1, updatelatency_count=2)
    # As nc does. The answer comes in a later turn of the server's loop.
    with socket.create_connection(("127.0.0.1", server.port), PATIENCE) as asker:
        asker.sendall(b"mntr")
        asker.shutdown(socket.SHUT_WR)
        expect("zk_conclave_serving\t1" in asker.makefile().read(), "no answer to mntr on a half-closed connection")


def connections(reader):
    server = standalone({"tickTime": 100, "minSessionTimeout": 200, "nio.sessionlessCnxnTimeout": 1000}).start()
    session(server).close_session()
    reader.see(server, num_alive_connections=0, connection_drop_count=0)
    session(server).close()
    silent = [jute.Connection(server.port), session(server, timeout=200)]
    reader.see(server, connection_drop_count=1, sessionless_connections_expired=1, stale_sessions_expired=1)
    expect(all(one.closed_by_server() for one in silent), "silent connections stay")


def throttle(reader):
    server = standalone({"connection_throttle_tokens": 1, "connection_throttle_fill_time": 600_000,
                         "connection_throttle_freeze_time": 0, "connection_throttle_drop_increase": 1}).start()
    session(server)
    reader.see(server, connection_drop_probability=0, uptime=Between(reader.scrape(server)["uptime"] + 5))
    with contextlib.suppress(jute.Closed):
        session(server)
    reader.see(server, connection_rejected=1, connection_drop_probability=1)


def remote_client(reader):
    """In a network namespace that has nothing but this server, and an address that is no loopback address."""
    server, address = standalone({"clientPortAddress": "0.0.0.0"}), "192.0.2.1"
    scenes.prefix(server, "unshare", "-n", "sh", "-c", f'ip link set lo up && ip addr add {address} dev lo && exec "$@"', "sh")
    server.launch()
    wait_until(lambda: server.events("serving"), "the server serves", scenes.PATIENCE)

    def ask(host, port, text):
        program = (f"import socket; s = socket.create_connection({host, port}); s.sendall({text}); "
                   "print(s.makefile().read(), end='')")
        return run("nsenter", "-t", str(server.pid), "-n", sys.executable, "-c", program)
    ask(address, server.port, b"ruok")
    reader.see_in(lambda: reader.parse(ask("127.0.0.1", server.admin, b"GET /metrics HTTP/1.0\r\n\r\n").split("\n\n")[1]),
                  {"non_mtls_remote_conn_count": 1, "non_mtls_local_conn_count": 0})


def process(reader):
    begin = time.time()
    server = standalone().start()
    resource.prlimit(server.pid, resource.RLIMIT_NOFILE, (900, 900))
    clients = [session(server) for _ in range(20)]
    count, memory = server.open_descriptors(), server.resident_kilobytes() << 10
    ticks = sum(map(int, Path(f"/proc/{server.pid}/stat").read_text().split()[13:15]))
    used, opened = ticks / os.sysconf("SC_CLK_TCK"), Between(count - 1, count + 2)
    reader.see(server, {f'conclave_build_info{{version="{scenes.release()}"}}': 1}, num_alive_connections=len(clients),
               open_file_descriptor_count=opened, process_open_fds=opened, max_file_descriptor_count=900, process_max_fds=900,
               process_resident_memory_bytes=Between(memory / 2, memory * 2), process_cpu_seconds_total=Between(used, used + 1),
               process_start_time_seconds=Between(begin - 1, time.time()))


def files(reader):
    # A server that purges would write its snapshot on the nearly full disk, in order to free its logs.
    server = standalone({"snapCount": 100, "autopurge.purgeInterval": 0})
    disk = scenes.on_small_disk(server)
    server.settings["dataLogDir"] = os.path.join(server.data, "logs")
    client = session(server.start())
    for _ in range(20):
        write(client)
    sizes = {f'conclave_directory_bytes{{directory="{name}"}}':
             sum(file.stat().st_size for file in Path(disk.view, folder, "version-2").iterdir())
             for name, folder in (("data", ""), ("log", "logs"))}
    reader.see(server, {**sizes, 'conclave_disk_size_bytes{directory="log"}': 256 << 20}, fsynctime_count=21, snapshottime_count=0)
    reader.see_in(lambda: write(client) or reader.scrape(server), {'fsynctime{quantile="0.5"}': Between(0.001, 0.999)})
    write(client, 110)
    reader.see(server, snapshottime_count=POSITIVE, snapshottime_sum=POSITIVE, conclave_snapshot_postponed=0)
    server.stop()
    disk.leave(8 << 20)
    write(session(server.start()), 110)
    reader.see(server, {'conclave_disk_free_bytes{directory="data"}': Between(4 << 20, 8 << 20)}, conclave_snapshot_postponed=1)


def slow_disk(reader):
    server = standalone()
    scenes.with_stallable_disks(server)
    client, leaver = session(server.start()), session(server)
    begin = time.monotonic()
    with scenes.stalled(server):
        post_writes(client, 1)
        client.post(jute.EXISTS, jute.path_watch_("/"))
        post_writes(leaver, 3)
        reader.see(server, outstanding_requests=5)
        # After an orderly close the client might still be reading, so only a reset ends its requests.
        leaver.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        leaver.close()
        waited = reader.scrape(server)["conclave_disk_wait_seconds"]
        reader.see(server, outstanding_requests=2, conclave_disk_wait_seconds=Between(waited + 0.25, 2 * PATIENCE))
    reader.see(server, outstanding_requests=0, conclave_disk_wait_seconds=0)
    held = Between(200, milliseconds_since(begin) + 1)
    reader.see(server, {'updatelatency{quantile="0.99"}': held}, min_latency=held, avg_latency=held, max_latency=held,
               readlatency_sum=held, fsynctime_sum=Between(200))


def recovery(reader):
    server, begin = standalone().start(), time.monotonic()
    write(session(server), 5)
    reader.see(server, digest_mismatches_count=0, startup_txns_loaded_sum=0)
    scenes.restart_with_wrong_digest(server)
    reader.see(server, digest_mismatches_count=1, startup_txns_loaded_sum=8, dbinittime_sum=Between(0.001, milliseconds_since(begin)))


def security(reader):
    begin, places = time.time(), 1000
    server = standalone(scenes.guarded(certificate_days=3, crl_seconds=DAY)).start()
    reader.see(server, {f'conclave_{kind}_end_seconds{{store="client"}}': Between(begin - 1 + days * DAY, time.time() + days * DAY)
                        for kind, days in (("certificate", 3), ("authority", 90), ("crl", 1))}, conclave_audit_lost_lines=0)
    scenes.remove_audit_folder(server)
    scenes.fail_login(server)
    word(server.settings["secureClientPort"], "this is not TLS")
    reader.see(server, auth_failed_count=1, unsuccessful_handshake=1, conclave_audit_lost_lines=POSITIVE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    slow = [jute.Connection(server.settings["secureClientPort"]) for _ in range(places + 1)]
    reader.see(server, outstanding_tls_handshake=places + 1, tls_handshake_exceeded=0)
    for one in slow:
        one.send(b"\x16")
    reader.see(server, tls_handshake_exceeded=1)


def recipes(reader):
    server = standalone().start()
    scenes.hang_recipes(server)
    reader.see(server, {f"conclave_{kind}{end}": value for kind in ("lock", "election", "semaphore", "queue") for end, value in (
        ("s", 1), ("_holders", 1), ("_waiters", 2), ("_longest_wait_seconds", 0 if kind == "election" else Between(1, 2 * PATIENCE)))})
    for path in ("/failing", "/failing-dead"):
        scenes.tool(server.hosts, "queue", "put", path, "item")
    scenes.background(server.hosts, "queue", "consume", "/failing", "--", "false")
    reader.see(server, conclave_queue_paused_items=1, conclave_queue_dead_letters=1)


def replication(reader):
    ensemble = watched("cccc", observers=1, settings={**TOLERANT, "commitLogCount": 500, "snapshotSizeFactor": -1})
    ensemble.launch(1)
    reader.see_role(ensemble[1], "looking")
    reader.see(ensemble[1], looking_count=1, unavailable_time_count=0, uptime=Between(reader.scrape(ensemble[1])["uptime"] + 300))
    ensemble.launch(2, 4)
    leader, follower, observer = scenes.roles(ensemble)
    reader.see(ensemble[1], election_time_sum=Between(290), unavailable_time_sum=Between(290), unavailable_time_count=1)
    first = session(leader)
    client = session(follower, session=first.session, password=first.password)
    client.call(jute.SET_DATA, jute.set_data_("/", bytes(1000)))
    write(client, 600)
    ensemble.start(3)
    # A header of 32 bytes, the change, and a digest of 12.
    reader.see(leader, proposal_count=602, commit_count=602, quorum_ack_latency_count=602, min_proposal_size=48,
               last_proposal_size=57, max_proposal_size=1057, snap_count=1, diff_count=2, revalidate_count=1, quorum_size=3,
               learners=3, followers=2, synced_followers=2, synced_observers=1, leader_unavailable_time_count=1,
               leader_uptime=POSITIVE, conclave_epoch=leader.zxid() >> 32, updatelatency_count=0)
    reader.see(follower, proposal_latency_count=602, follower_sync_time_sum=POSITIVE, connection_revalidate_count=1,
               leader_unavailable_time_count=0, commit_count=0, updatelatency_count=601)
    reader.see(observer, observer_sync_time_sum=POSITIVE, follower_sync_time_count=0, conclave_epoch_transactions=602)
    lag = 'conclave_follower_lag_transactions{server="3"}'
    ensemble.pause(3)
    write(client, 7)
    reader.see(leader, {lag: 7})
    ensemble.resume(3)
    reader.see(leader, {lag: 0})
    ensemble.kill(3, 4)
    reader.see(leader, {lag: None}, learners=1, followers=1, synced_followers=1, synced_observers=0, quorum_size=3)


def waiting_requests(reader):
    """Each server counts those of its own clients, and no transactions of others."""
    ensemble = watched("cccc", observers=1, settings=TOLERANT)
    scenes.with_stallable_disks(*ensemble.servers.values())
    leading = ensemble.start()
    servers = leader, follower, _, observer = scenes.roles(ensemble)
    clients = [session(server) for server in servers]
    with scenes.stalled(*servers):
        for client, count in zip(clients, (2, 25, 0, 3)):
            post_writes(client, count)
        clients[3].post(jute.SYNC, jute.string_("/"))
        for server, count, role in zip(servers, (2, 25, 0, 4), ("leader", "follower", "follower", "observer")):
            reader.see(server, outstanding_requests=count)
            reader.see_role(server, role)
        reader.see(leader, pending_syncs=1, conclave_disk_wait_seconds=Between(0.2))
    reader.see(leader, pending_syncs=0, outstanding_requests=0, quorum_ack_latency_sum=Between(190))
    for server in (follower, observer):
        reader.see(server, outstanding_requests=0)
    ensemble.pause(leading)
    post_writes(clients[1], 25)
    clients[1].post(jute.PING, xid=-2)
    newcomer = jute.Connection(follower.port)
    newcomer.send(jute.frame_(jute.connect_()))
    reader.see(follower, outstanding_requests=27)
    epoch = reader.scrape(follower)["conclave_epoch"]
    ensemble.kill(leading)
    reader.see(follower, outstanding_requests=0, unavailable_time_count=Between(2), conclave_epoch=Between(epoch + 1))


def relayed_observer(reader):
    ensemble = watched("ccc", observers=1, relayed=True, settings=TOLERANT)
    ensemble.start(1, 2)
    ensemble.start(3)
    leader, follower, observer = scenes.roles(ensemble)
    first = session(leader)
    session(observer, session=first.session, password=first.password)
    reader.see(follower, synced_observers=1, diff_count=1, revalidate_count=1)


def removed_voter(reader):
    ensemble = watched("ccc", settings={**TOLERANT, "reconfigEnabled": "true"})
    leader = ensemble.start()
    change = jute.string_(None) + jute.string_(str(leader % 3 + 1)) + jute.string_(None) + jute.long_(-1)
    client = session(ensemble[leader], super_user=True)
    wait_until(lambda: client.call(jute.RECONFIG, change).error == 0, "the voter is removed", PATIENCE)
    reader.see(ensemble[leader], quorum_size=2, synced_followers=1, synced_non_voting_followers=1)


def read_only(reader):
    ensemble = watched("cc", settings={**TOLERANT, "readonlymode.enabled": "true"})
    ensemble.start()
    ensemble.kill(2)
    reader.see_role(ensemble[1], "read-only")
    session(ensemble[1], read_only=True)
    reader.see(ensemble[1], local_sessions=1, global_sessions=0, unavailable_time_count=1, conclave_healing=0)


def healing(reader):
    ensemble = scenes.damaged_ensemble()
    reader.see(ensemble[1], conclave_healing=1)
    reader.see_role(ensemble[1], "looking")
    ensemble.launch(2, 3)
    reader.see(ensemble[1], conclave_healing=0, conclave_serving=1)


SCENES = (requests, connections, throttle, process, files, remote_client, slow_disk, recovery, security, recipes, replication,
          waiting_requests, relayed_observer, removed_voter, read_only, healing)


def check_causes():
    reader = MetricReader()
    for scene in SCENES:
        mark = harness.resources()
        try:
            scene(reader)
        except Failure as failure:
            raise Failure(f"{scene.__name__}: {failure}") from failure
        harness.release_since(mark)
    reader.expect_complete()
    return f"{len(reader.helps)} metrics in {len(SCENES)} scenes"


CHECKS = [("metrics", "every metric shows its cause, at every role and in every form", check_causes)]
