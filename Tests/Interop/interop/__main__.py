"""Runs the checks named on the command line, or all: one line each, a summary, and the status."""

import argparse
import importlib
import os
import subprocess
import sys
import textwrap
import threading
import time
import traceback
import typing

from . import harness, jute, releases
from .traits import Trait

#: Those that are done quickly come first.
MODULES = ("earlier", "rolling", "processors", "zkcli", "kill", "peers", "partition", "kazoo_client", "words", "modes", "hostile", "files",
           "slow_disk", "full_disk", "healing", "service", "statefulset",
           "console_tour", "console_search",
           "tls", "logins", "reconnections", "endings", "old_followers", "referee", "secure_quorum", "identities", "rotation", "kerberos", "kazoo_suite",
           "failover", "kept_connections", "silent_server", "setting_trials", "differential", "judges", "locks", "elections", "fencing", "semaphores", "mixed", "migration", "swift_client", "naming", "groups",
           "gathering", "duties", "streams", "cron", "configuration", "names", "wide", "admin", "console", "backups",
           "deployments.checks",
           "metric_causes", "alerts", "recipe_views", "databases", "engines",
           "recovery.lost_volumes", "recovery.fenced_row", "recovery.other_servers", "recovery.apache_data",
           "recovery.full_leader",
           "production.page",
           "takeovers.stopped_leader", "takeovers.dead_holder", "embedded.checks", "stability.checks",
           "load.overload", "load.many_readers", "load.new_keys", "load.job_outage", "load.retries",
           "load.hand_over", "load.soak")


class Check(typing.NamedTuple):
    name: str
    text: str
    function: typing.Callable
    traits: Trait = Trait.NONE
    #: Whether it runs only when it is asked for.
    is_long: bool = False
    release: releases.Release = releases.NEWER


def all_checks():
    found = []
    for name in MODULES:
        module = importlib.import_module("." + name, __package__)
        found += [Check(*check) for check in module.CHECKS]
        found += [Check(*check, is_long=True) for check in getattr(module, "LONG_CHECKS", ())]
    return found


def with_releases(checks, version):
    """Every check as often as there are releases for it. `version`: the only one, or None."""
    if version:
        return [check._replace(release=releases.RELEASES[version]) for check in checks]
    return [check._replace(release=release) for check in checks for release in (releases.OLDER, releases.NEWER)
            if release is releases.NEWER or Trait.BOTH_RELEASES in check.traits]


def main():
    parser = argparse.ArgumentParser(prog="run", description=__doc__)
    parser.add_argument("checks", nargs="*", help="names of checks, or beginnings of names; none: all")
    parser.add_argument("--list", action="store_true", help="describe the selected checks, or all of them, and run none")
    parser.add_argument("--no-skips", action="store_true", help="fail if a check is skipped")
    parser.add_argument("--long", action="store_true", help="everything, more often and longer")
    parser.add_argument("--part", choices=("fast", "slow"), help="only the checks of .ci/run's gate, or only the others")
    parser.add_argument("--apache", choices=releases.RELEASES, metavar="VERSION",
                        help=f"everything against this release of Apache's: {' or '.join(releases.RELEASES)}")
    parser.add_argument("--prove", action="store_true",
                        help="judge Apache's own server in place of Conclave's: proves the checks themselves")
    parser.add_argument("--jobs", type=int, default=1, metavar="N",
                        help="checks at a time, but for those that measure (1)")
    parser.add_argument("--only", metavar="NAME", help=argparse.SUPPRESS)
    parser.add_argument("--verbose", action="store_true", help="what each check has to tell, and tracebacks")
    options = parser.parse_args()
    harness.thorough = options.long
    checks = all_checks()
    if options.part:
        checks = [check for check in checks if (Trait.SLOW in check.traits) == (options.part == "slow")]
    if options.checks:
        for wanted in options.checks:
            if not any(check.name == wanted or check.name.startswith(wanted + "-") for check in checks):
                print(f"run: no check named {wanted}; --list shows them", file=sys.stderr)
                return 2
        checks = [check for check in checks
                  if any(check.name == wanted or check.name.startswith(wanted + "-") for wanted in options.checks)]
    elif not (options.long or options.only or options.list and not options.part):
        checks = [check for check in checks if not check.is_long]
    if options.list:
        for check in checks:
            print(f"{check.name:24} {check.text}{' (--long)' if check.is_long else ''}")
        return 0
    if options.only:
        # A check that runs beside others measures no time, and ends before the optimising compiler has paid off.
        harness.jit_level = 1
    harness.proving = options.prove
    if options.only:
        checks = [check for check in checks if check.name == options.only]
    missing = None
    needs_apache = not all(check.name.startswith("kube-") for check in checks)
    if needs_apache and options.apache != releases.OLDER.version and not options.only:
        missing = releases.fetch()
        if missing and options.apache:
            print(f"run: Apache ZooKeeper {options.apache} cannot be had: {missing}", file=sys.stderr)
            return 2
        if missing:
            options.apache = releases.OLDER.version
            missing = f"Apache ZooKeeper {releases.NEWER.version} cannot be had, so all checks use {options.apache}: {missing}"
            print(f"run: {missing}", file=sys.stderr, flush=True)
    checks = with_releases(checks, options.apache)
    begin = time.monotonic()
    results = []
    try:
        if options.jobs > 1:
            for check in [check for check in checks if Trait.ALONE in check.traits]:
                results.append(perform(check, options.verbose))
            together([check for check in checks if Trait.ALONE not in check.traits], options, results)
        else:
            for check in checks:
                results.append(perform(check, options.verbose))
    except KeyboardInterrupt:
        return 130
    if not options.only:
        print_releases(results)
        if missing:
            print(missing)
    counts = {outcome: sum(result.outcome == outcome for result in results) for outcome in OUTCOMES}
    summary = f"{counts['pass']} passed, {counts['FAIL']} failed"
    if counts["skip"]:
        summary += f", {counts['skip']} skipped"
    print(f"{summary} ({time.monotonic() - begin:.0f} s)")
    return 1 if counts["FAIL"] or not counts["pass"] or options.no_skips and counts["skip"] else 0


OUTCOMES = ("pass", "FAIL", "skip")


class Result(typing.NamedTuple):
    outcome: str
    name: str
    #: The releases of Apache's that were started, with commas; "-" for none.
    versions: str


def print_releases(results):
    """Which release of Apache's was used by which check."""
    for versions in sorted({result.versions for result in results}, reverse=True):
        names = " ".join(sorted(result.name for result in results if result.versions == versions))
        title = "without Apache ZooKeeper: " if versions == "-" else f"with Apache ZooKeeper {versions}: "
        print(textwrap.fill(title + names, 120, subsequent_indent="    ", break_on_hyphens=False))


def perform(check, verbose, tries=3):
    """Runs one check and prints its line.

    On a machine that stands still for a second, or whose disk does, servers rightly lose touch with each other and sessions
    end. A check that found something too slow, or lost its connection, while that happened is made again, twice at most, and
    says so. What is wrong at any speed stays wrong: a lost write, trees that differ, a server that ended.
    """
    name = check.name
    harness.apache_release = check.release
    harness.releases_used.clear()
    start, mark, details, isUntimely = time.monotonic(), harness.resources(), None, False
    machine = harness.Wakefulness()
    try:
        with machine:
            details = check.function()
        outcome = "pass"
    except harness.Skipped as reason:
        outcome, details = "skip", str(reason)
    except KeyboardInterrupt:
        print(f"FAIL  {name:24} interrupted", flush=True)
        raise
    except Exception as problem:  # A check may fail in any way; the others go on.
        isUntimely = isinstance(problem, (harness.Untimely, jute.Closed))
        outcome, details = "FAIL", str(problem) if isinstance(problem, harness.Failure) else repr(problem)
        if not isinstance(problem, harness.Failure):
            details += "\n" + traceback.format_exc()
    stalled = ""
    if isUntimely and tries > 1:
        if sync := harness.longest_sync(mark):
            stalled = f"a sync took {sync} ms"
        elif machine.longest >= 1000:
            stalled = f"no processor for {machine.longest} ms"
    harness.release_since(mark)
    if stalled:
        print(f"again {name:24} {stalled} meanwhile; what had failed: {details.splitlines()[0]}", flush=True)
        return perform(check, verbose, tries - 1)
    versions = ",".join(sorted(harness.releases_used)) or "-"
    print(f"{outcome}  {name:24} {versions:5} {time.monotonic() - start:6.1f} s  {check.text}", flush=True)
    if details and (verbose or outcome != "pass"):
        print("    " + str(details).rstrip().replace("\n", "\n    "), flush=True)
    return Result(outcome, name, versions)


def together(checks, options, results):
    """Runs checks several at a time, each in a process and with ports of its own."""
    waiting, lock, running, stopped = list(checks), threading.Lock(), {}, threading.Event()
    first, last = (int(part) for part in os.environ.get("INTEROP_PORTS", harness.PORTS).split("-"))
    share = (last - first + 1) // options.jobs

    def work(place):
        environment = dict(os.environ)
        environment["INTEROP_PORTS"] = f"{first + place * share}-{first + (place + 1) * share - 1}"
        flags = [flag for flag, isSet in (("--long", options.long), ("--prove", options.prove),
                                          ("--verbose", options.verbose)) if isSet]
        while not stopped.is_set():
            with lock:
                if not waiting:
                    return
                check = waiting.pop(0)
                process = subprocess.Popen([sys.executable, "-m", "interop", "--only", check.name, "--apache",
                                            check.release.version, *flags], env=environment,
                                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
                running[place] = process
            output = process.communicate()[0].splitlines()
            with lock:
                del running[place]
                words = next((line.split() for line in output if line[:4] in OUTCOMES), None)
                if words and process.returncode in (0, 1):
                    results.append(Result(*words[:3]))
                else:
                    results.append(Result("FAIL", check.name, "-"))
                    output += [f"FAIL  {check.name:24} ended with status {process.returncode}", ""]
                # The last line is the summary, of one.
                print("\n".join(output[:-1]), flush=True)

    threads = [threading.Thread(target=work, args=(place,)) for place in range(options.jobs)]
    for thread in threads:
        thread.start()
    try:
        for thread in threads:
            thread.join()
    except KeyboardInterrupt:
        stopped.set()
        with lock:
            for process in running.values():
                process.terminate()
        for thread in threads:
            thread.join()
        raise


if __name__ == "__main__":
    sys.exit(main())
