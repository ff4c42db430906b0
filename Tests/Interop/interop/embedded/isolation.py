"""Cases that check who can join the ensemble, and that the library leaves its host process alone."""

import resource
import secrets
import time
from pathlib import Path

from .dedicated import running_server
from .expectations import WAIT_SECONDS, expect
from .network import domain_name
from .replica import Replica, process_status
from .service import HOSTS, Service, others

#: glibc installs handlers for the signals 32 and 33 when a process starts to use threads.
THREAD_SIGNALS = 0b11 << 31


def strangers(service: Service) -> None:
    """Clients and servers with no secret or a wrong one are refused."""
    service.start(*HOSTS)
    service.leader()
    wrong, host = secrets.token_hex(32), HOSTS[2]
    service.tool("shell", "ls", "/")
    for login in ("", f"sasl:embedded:{wrong}"):
        expect(service.try_tool("shell", "ls", "/", CONCLAVE_AUTH=login).returncode in (1, 3), "the client is refused")
    service.stop(host)
    service.leader()

    # An ordinary server without a password takes the place of the stopped member.
    start, volume = time.monotonic(), service.volume("stranger")
    peers = [f"server.{number}={domain_name(member)}:2182:2183" for number, member in enumerate(HOSTS, 1)]
    with running_server(service, host, 3, volume, peers):
        time.sleep(4)
    expect(service.history.reports("authenticationFailed", start), "the members refuse a server without a secret")
    expect(not files_with(b"/ledger", volume), "the server without a secret gets no data")

    service.launch(host, secret=wrong)
    stranger = service.running.pop(host)
    stranger.next("looking")
    time.sleep(4)
    expect(not stranger.latest("serving", "locked", "began"), "a replica with a wrong secret neither serves nor locks")
    stranger.process.kill()
    stranger.process.wait(WAIT_SECONDS)
    service.start(host)
    service.expect_locks_kept(others(host), start)
    service.check_history()


def new_secret(service: Service) -> None:
    """The secret changes in three rolling restarts."""
    service.start(*HOSTS)
    old, new = service.secret, secrets.token_hex(32)
    for service.secret, alternate in ((old, new), (new, old), (new, None)):
        for host in HOSTS:
            start = time.monotonic()
            service.restart(host, alternateSecret=alternate)
            service.expect_locks_kept(others(host), start)
    expect(service.try_tool("shell", "ls", "/", CONCLAVE_AUTH=f"sasl:embedded:{old}").returncode in (1, 3),
           "the old secret is refused")
    service.check_history()


def tls(service: Service) -> None:
    """Clients and servers use mutual TLS."""
    keys = service.folder / "keys"
    service.tool("certificates", keys, "--client", "shop", *(f"--host={domain_name(host)}" for host in HOSTS))

    def launch(host: str) -> None:
        settings = {"sslQuorum": "true"}
        for prefix in ("ssl", "ssl.quorum"):
            settings |= {f"{prefix}.keyStore.location": f"{keys}/server-{domain_name(host)}.pem",
                         f"{prefix}.trustStore.location": f"{keys}/ca-crl.pem", f"{prefix}.crl": "true"}
        service.launch(host, serverSettings=settings, certificates=str(keys))

    for host in HOSTS:
        launch(host)
    service.wait_ready()
    expect(service.try_tool("shell", "--connect-timeout", "2s", "ls", "/").returncode == 3, "plaintext is refused")
    leader, start = service.leader(), time.monotonic()
    service.kill(leader)
    launch(leader)
    print(f"  failover after a crash and a restart: {1000 * service.seconds_to_next_term(start):.0f} ms")
    service.tool_environment = {"CONCLAVE_TLS_CA": f"{keys}/ca.pem", "CONCLAVE_TLS_CERT": f"{keys}/client-shop.pem"}
    service.check_history()


def guest(service: Service) -> None:
    """Signals and limits stay unchanged, nothing is printed, and no file contains the secret."""
    def state(replica: Replica) -> list[int]:
        pid = replica.process.pid
        masks = [int(process_status(pid, field), 16) & ~THREAD_SIGNALS for field in ("SigIgn", "SigCgt")]
        return [*masks, *resource.prlimit(pid, resource.RLIMIT_NOFILE)]

    before = {}
    service.launch(*HOSTS, prefix=["env", f"TMPDIR={service.folder}", "prlimit", "--nofile=512:"], isGuest=True)
    for host in HOSTS:
        service[host].next("launched")
        before[host] = state(service[host])
        service[host].send("")
    service.wait_ready()
    # The others must survive their broken connections although they do not ignore SIGPIPE.
    victim = service.server_leader()
    service.kill(victim)
    service.start(victim)
    service.check_history()
    for host in others(victim):
        after = state(service[host])
        expect(after == before[host], f"the signal masks and descriptor limits stay {before[host]}, not {after}")
    service.kill(*HOSTS)
    expect(not any(replica.output.read_bytes() for replica in service.history.replicas), "standard output stays empty")
    leaks = files_with(service.secret.encode(), service.folder)
    expect(not leaks, f"no file contains the secret, but these do: {leaks}")


def files_with(text: bytes, folder: Path) -> list[Path]:
    return [path for path in folder.rglob("*") if path.is_file() and path.stat().st_size and text in path.read_bytes()]


CASES = [strangers, new_secret, tls, guest]
