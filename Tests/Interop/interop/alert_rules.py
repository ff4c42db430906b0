"""The cases with which `promtool test rules` tests the shipped alert rules.

A series has one sample a minute, from minute 0, in promtool's notation: `1x9` is ten ones, `0+5x9` is ten values that
rise by five, `stale` is the end of a series, and `_x9` is nine missing samples.
"""

import json
import re
from pathlib import Path
from typing import NamedTuple

from .harness import expect_equal, temporary_folder
from .prometheus import RULES, debian_program, run_checked

DAY = 24 * 60
MAIN = {"job": "conclave", "namespace": "shop", "ensemble": "main"}
FIRST = {**MAIN, "instance": "conclave-0"}
#: The labels that a server itself gives to a metric. The check `alerts-healthy` compares them with a real server's.
OWN_LABELS = {
    "conclave_follower_lag_transactions": {"server": "2"},
    "conclave_disk_free_bytes": {"directory": "data"}, "conclave_disk_size_bytes": {"directory": "data"},
    "conclave_certificate_end_seconds": {"store": "client"}, "conclave_authority_end_seconds": {"store": "client"},
    "conclave_crl_end_seconds": {"store": "client"},
}


class Firing(NamedTuple):
    """An alert that fires from the minute `first` up to and including the minute `last`."""
    alert: str
    labels: dict
    first: int
    last: int = 40


class Case(NamedTuple):
    name: str
    #: Each series is a metric's name, its target's labels and its values.
    series: list
    #: No other alert may fire at any time.
    firing: list
    minutes: int = 40


def server(labels=FIRST, up="1x40", **metrics):
    """Returns the series of one target. Unless `metrics` says otherwise, the server serves while it is up."""
    return [(name, labels, values) for name, values in {"up": up, "conclave_serving": up, **metrics}.items()]


def pods(*ordinals, ensemble=MAIN, **metrics):
    return [one for ordinal in ordinals for one in server({**ensemble, "instance": f"conclave-{ordinal}"}, **metrics)]


def threshold(alert, minute, metric, beyond, within, labels=FIRST, **other_metrics):
    """Returns two cases: the alert fires from `minute` on for the values `beyond`, and never for the values `within`."""
    firing = Firing(alert, {**labels, **OWN_LABELS.get(metric, {})}, minute)
    return [Case(f"{alert} for {metric} {values}", server(**{metric: values}, **other_metrics) + pods(1), wanted)
            for values, wanted in ((beyond, [firing]), (within, []))]


THRESHOLDS = [
    *threshold("ServerDown", 5, "up", "0x40", "0x4 1x35", conclave_serving="_"),
    *threshold("FrequentRestarts", 24, "process_start_time_seconds", "0x19 60+60x20", "0x19 60+60x3 240x16"),
    *threshold("NotServing", 5, "conclave_serving", "0x40", "0x4 1x35", conclave_healing="0x40"),
    *threshold("HealingStuck", 10, "conclave_healing", "1x40", "1x9 0x30", conclave_serving="0x9 1x30"),
    *threshold("VoterMissing", 10, "synced_followers", "1x40", "1x9 2x30", MAIN, quorum_size="3x40"),
    *threshold("FrequentElections", 28, "unavailable_time_count", "0x19 0+1x20", "0x19 0+1x6 6x13"),
    *threshold("FollowerBehind", 6, "conclave_follower_lag_transactions", "101x40", "100x40", commit_count="0x40"),
    *threshold("FollowerBehind", 6, "conclave_follower_lag_transactions", "501x40", "499x40", commit_count="0+30000x40"),
    *threshold("RequestsQueued", 3, "outstanding_requests", "11x40", "10x40", packets_sent="0x40"),
    *threshold("RequestsQueued", 3, "outstanding_requests", "501x40", "499x40", packets_sent="0+30000x40"),
    *threshold("DiskStalled", 2, "conclave_disk_wait_seconds", "1.1x40", "1x40"),
    *threshold("DiskSlow", 11, "fsynctime_sum", "0+1010x40", "0+990x40", fsynctime_count="0+10x40"),
    *threshold("DiskFilling", 5, "conclave_disk_free_bytes", "99x40", "100x40", conclave_disk_size_bytes="1000x40"),
    *threshold("SnapshotPostponed", 5, "conclave_snapshot_postponed", "1x40", "1x4 0x35"),
    *threshold("DescriptorsLow", 5, "open_file_descriptor_count", "71x40", "70x40", max_file_descriptor_count="100x40"),
    *threshold("ConnectionsRejected", 11, "connection_rejected", "0+1x40", "0x9 500x30"),
    *threshold("DigestMismatch", 0, "digest_mismatches_count", "1x40", "0x40"),
    *threshold("LoginsFailing", 14, "auth_failed_count", "0+2x40", "0+1x40", unsuccessful_handshake="0+1x40"),
    # The clock starts at 0, so these thresholds are crossed after 10 minutes, or after the case has ended.
    *threshold("CertificateExpiring", 16, "conclave_certificate_end_seconds", "605400x40", "607200x40"),
    *threshold("CertificateExpiring", 16, "conclave_authority_end_seconds", "605400x40", "607200x40"),
    *threshold("CRLExpiring", 16, "conclave_crl_end_seconds", "22200x40", "24000x40"),
    *threshold("AuditLinesLost", 30, "conclave_audit_lost_lines", "0x29 1x10", "7x19 0x20"),
    *threshold("LockWait", 2, "conclave_lock_longest_wait_seconds", "901x40", "900x40", MAIN),
    *threshold("SemaphoreWait", 2, "conclave_semaphore_longest_wait_seconds", "901x40", "900x40", MAIN),
    *threshold("QueueWait", 2, "conclave_queue_longest_wait_seconds", "901x40", "900x40", MAIN),
    *threshold("DeadLetters", 2, "conclave_queue_dead_letters", "1x40", "0x40", MAIN),
]

#: A target that discovery drops at minute 10.
VANISHES = "1x9 stale"
SCENARIOS = [
    Case("the quorum is lost for four minutes", pods(0, 1, 2, conclave_serving="1x9 0x3 1x26"),
         [Firing("NoLeader", MAIN, 11, 13)]),
    Case("a server crashes every three minutes, but is never down for long",
         server(up="1 1 0 " * 14, process_start_time_seconds=" ".join(f"{180 * run}x1 stale" for run in range(14)))
         + pods(1, 2), [Firing("FrequentRestarts", FIRST, 15)]),
    Case("a scrape coincides with an election", pods(0, 1, 2, conclave_serving="1x9 0 1x29"), []),
    Case("a static target without the optional labels is down",
         server({"job": "my-conclave", "instance": "zk"}, up="1x9 0x30", conclave_serving=VANISHES),
         [Firing("NoLeader", {"job": "my-conclave"}, 11), Firing("ServerDown", {"job": "my-conclave", "instance": "zk"}, 15)]),
    Case("all pods vanish for more than a day", pods(0, 1, 2, up=VANISHES),
         [Firing("NoLeader", MAIN, 11, DAY + 9), Firing("NoTargets", {}, 15, DAY + 40)], DAY + 40),
    Case("all pods vanish and return", pods(0, 1, 2, up=VANISHES + " _x9 1x20"),
         [Firing("NoLeader", MAIN, 11, 19), Firing("NoTargets", {}, 15, 19)]),
    *(Case(f"one of two ensembles vanishes, and only the label {label} tells them apart",
           pods(0, 1, 2, up=VANISHES) + pods(0, 1, 2, ensemble={**MAIN, label: "other-conclave"}),
           [Firing("NoLeader", MAIN, 11)]) for label in MAIN),
    Case("a majority of the pods vanishes", server(conclave_serving="1x9 0x30") + pods(1, 2, up=VANISHES),
         [Firing("NoLeader", MAIN, 11), Firing("NotServing", FIRST, 15)]),
    Case("the job has a name that the rules do not match", pods(0, 1, 2, ensemble={"job": "kubernetes-pods"}),
         [Firing("NoTargets", {}, 5)]),
    Case("a rollout replaces the pods, which resets their counters",
         pods(2, up="1x9 stale 0 1x28") + pods(1, up="1x12 stale 0 1x25", quorum_size="3x12 stale _ 3x25",
                                               synced_followers="_x16 1 1 2x22")
         + server(up="1x15 stale 0 1x22", quorum_size="3x15 stale _ 3x22", synced_followers="2x9 1 1 2 1 1 2 stale",
                  unavailable_time_count="50x15 stale _ 1x22", connection_rejected="9x15 stale _ 0x22"), []),
    Case("replaced pods return under other instance labels", pods(0, 1, 2, up=VANISHES) + pods(3, 4, 5, up="_x10 1x30"), []),
    Case("two voters are removed by reconfiguration, and then their pods",
         server(quorum_size="5x7 3x32", synced_followers="4x7 2x32") + pods(1, 2) + pods(3, 4, up=VANISHES), []),
    Case("two pods vanish that are still voters",
         server(quorum_size="5x40", synced_followers="4x9 2x30") + pods(1, 2) + pods(3, 4, up=VANISHES),
         [Firing("VoterMissing", MAIN, 20)]),
    Case("a server without a quorum reports outdated waits",
         server(conclave_serving="0x40", conclave_lock_longest_wait_seconds="901x40",
                conclave_semaphore_longest_wait_seconds="901x40", conclave_queue_longest_wait_seconds="901x40") + pods(1),
         [Firing("NotServing", FIRST, 5)]),
    Case("a missed scrape does not report an old digest mismatch again",
         server(up="1x160", digest_mismatches_count="0x9 1x79 stale 1x69"), [Firing("DigestMismatch", FIRST, 10, 69)], 160),
    Case("a digest mismatch is still reported after its pod was replaced",
         server(digest_mismatches_count="0x9 1 stale 0x28"), [Firing("DigestMismatch", FIRST, 10)]),
]
CASES = THRESHOLDS + SCENARIOS


def selector(labels):
    return "{" + ",".join(f'{name}="{value}"' for name, value in labels.items()) + "}"


def promtool_test(case):
    """Compares for how many minutes each alert has fired, at every minute at which one begins or ends."""
    # Apache's servers have many of the same metrics, so a copy of each series in another job must raise no alert.
    copies = [(name, {**labels, "job": "zookeeper"}, values) for name, labels, values in case.series
              if labels["job"] == MAIN["job"]]
    moments = {case.minutes} | {minute for one in case.firing for minute in (one.first, one.last)}
    return {
        "name": case.name, "interval": "1m",
        "input_series": [{"series": name + selector({**labels, **OWN_LABELS.get(name, {})}), "values": values}
                         for name, labels, values in case.series + copies],
        "promql_expr_test": [{
            # promtool quotes the expression of a failed test, so the comment tells which case has failed.
            "expr": f'sum without (alertstate, severity) (count_over_time(ALERTS{{alertstate="firing"}}[2d])) # {case.name}',
            "eval_time": f"{minute}m",
            "exp_samples": [{"labels": selector({"alertname": "Conclave" + one.alert, **one.labels}),
                             "value": min(minute, one.last) - one.first + 1} for one in case.firing if one.first <= minute],
        } for minute in sorted(moments)],
    }


def check_rules():
    alerts = set(re.findall(r"alert: Conclave(\w+)", RULES.read_text()))
    expect_equal(alerts - {one.alert for case in CASES for one in case.firing}, set(), "alerts that fire in no case")
    tests = Path(temporary_folder(), "tests.json")
    tests.write_text(json.dumps({"rule_files": [str(RULES)], "tests": [promtool_test(case) for case in CASES]}))
    run_checked(debian_program("promtool"), "check", "rules", "--lint-fatal", RULES)
    run_checked(debian_program("promtool"), "test", "rules", tests)
    return f"{len(alerts)} alerts in {len(CASES)} cases"
