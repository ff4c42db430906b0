"""Cases that compare the service's resource use and lock rates with those of a service on dedicated servers."""

import statistics
import subprocess
import time
from contextlib import nullcontext

from .dedicated import SERVERS, dedicated_servers
from .expectations import expect
from .replica import process_status
from .service import HOSTS, Service, connect_string

LOCKS = {"a lock for each replica": "/rates/{host}", "one shared lock": "/rates/shared"}
#: The number of rounds, and Student's t for a 99% confidence interval of their mean.
ROUNDS, T_VALUE = 12, 3.11


def processor_seconds(pid: int) -> float:
    # This is the clock that clock_getcpuclockid returns on Linux. The times in /proc are too coarse.
    return time.clock_gettime(~pid << 3 | 2)


def idle(service: Service) -> None:
    """Idle replicas are compared with first-service, which links no server."""
    service.start(*HOSTS, isIdle=True)
    with dedicated_servers(service, requires_login=False):
        plain = subprocess.Popen([service.programs / "first-service", connect_string(SERVERS)],
                                 stdout=subprocess.DEVNULL)
        pids = [plain.pid, *(service[host].process.pid for host in HOSTS)]
        time.sleep(3)
        before, seconds = {pid: processor_seconds(pid) for pid in pids}, 20
        time.sleep(seconds)
        percent = [100 * (processor_seconds(pid) - before[pid]) / seconds for pid in pids]
        service.tool("shell", "stat", "/singletons/billing")
        service.wait_ready()
        megabytes = [int(process_status(pid, "VmRSS")) * 1024 / 1e6 for pid in pids]
    for name, share, size in zip(("first-service", *HOSTS), percent, megabytes, strict=True):
        print(f"  {name}: {share:.2f} % of a core, {size:.1f} MB resident")
    service.goals.at_most("highest processor use", max(percent[1:]), 1, "% of a core")
    service.goals.at_most("highest additional memory", max(megabytes[1:]) - megabytes[0], 20, "MB")


def grants_per_second(service: Service, path: str, seconds: float) -> float:
    start = time.monotonic()
    for host in HOSTS:
        service[host].send(f"rate {seconds} {path.format(host=host)}")
    time.sleep(seconds)
    answers = [service[host].next("rate", start) for host in HOSTS]
    expect(all(answer.value.isdigit() for answer in answers), f"no lock fails, but the answers are {answers}")
    return sum(int(answer.value) for answer in answers) / seconds


def measure_rates(service: Service, is_dedicated: bool) -> dict[str, float]:
    """Starts new processes for each measurement, so that no single placement of clients on servers decides."""
    with dedicated_servers(service) if is_dedicated else nullcontext():
        service.start(*HOSTS, isIdle=True, usesDedicatedServers=is_dedicated)
        grants_per_second(service, "/rates/warm-up", 0.2)
        rates = {name: grants_per_second(service, path, 1) for name, path in LOCKS.items()}
        service.kill(*HOSTS)
    service.lose_volumes(*(SERVERS if is_dedicated else HOSTS))
    return rates


def lock_rates(service: Service) -> None:
    """All replicas take locks, in turns with embedded and with dedicated servers."""
    rounds: dict[bool, list[dict[str, float]]] = {False: [], True: []}
    for number in range(ROUNDS):
        for is_dedicated in (False, True) if number % 2 else (True, False):
            rounds[is_dedicated].append(measure_rates(service, is_dedicated))
    for name in LOCKS:
        embedded, dedicated = ([rates[name] for rates in rounds[side]] for side in (False, True))
        baseline = statistics.mean(dedicated)
        losses = [100 * (theirs - ours) / baseline for ours, theirs in zip(embedded, dedicated, strict=True)]
        noise = T_VALUE * statistics.stdev(losses) / len(losses) ** 0.5
        print(f"  {name}: {statistics.mean(embedded):.0f} grants/s embedded, {baseline:.0f} dedicated "
              f"({-statistics.mean(losses):+.1f} ± {noise:.1f} %)")
        service.goals.at_most("noise", noise, 25, "%")
        service.goals.at_most("slowdown beyond the noise", max(0, statistics.mean(losses) - noise), 0, "%")


CASES = [idle, lock_rates]
