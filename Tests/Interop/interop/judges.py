"""Shows that `frames` and `cron` accept their rare documented differences, and still fail on similar ones."""

from collections.abc import Sequence

from . import cron, harness
from .cron_cases import Case, moment_of
from .cron_classes import explain, referee
from .differential import PROPERTIES, SETTINGS, Differential
from .generator import Request
from .harness import expect, expect_equal
from .jute import CREATE, MAXIMUM_FRAME, MULTI, OPEN, Stat, create_, multi_
from .tolerated import oversized_refusal, tolerated_table
from .traits import Trait

EPHEMERAL = 1
QUOTA = "/zookeeper/quota/a"


def is_tolerated(request: Request, apache: object, ours: object) -> bool:
    return any(entry.applies(request, apache, ours) for entry in tolerated_table())


def judge_oversized() -> None:
    def refusal(size: int, error: int = -8) -> tuple[object, ...]:
        return ("reply", "its xid", 7, error, (("body", oversized_refusal(size)),))

    over, closed = MAXIMUM_FRAME + 1, ("closed",)
    for what, size, apache, ours, wanted in (
        ("the refusal of a frame above the limit", over, closed, refusal(over), True),
        ("the refusal of a frame at the limit", MAXIMUM_FRAME, closed, refusal(MAXIMUM_FRAME), False),
        ("a refusal with another error", over, closed, refusal(over, error=-5), False),
        ("a refusal with another size", over, closed, refusal(over + 1), False),
        ("an oversized transaction that succeeds", over, closed, ("reply", "its xid", 7, 0, ()), False),
        ("no answer", over, closed, ("no answer",), False),
    ):
        expect_equal(is_tolerated(Request(0, MULTI, bytes(size - 8), "[]"), apache, ours), wanted, f"tolerating {what}")


def judge_usage() -> None:
    def entry(data: bytes, version: int = 0) -> tuple[object, ...]:
        return (data, Stat(*[0] * len(Stat._fields))._replace(version=version, length=len(data)), ())

    others = {"/a/x": 6, "/ab": 3}
    ended = {f"{QUOTA}/zookeeper_limits": 17, **others}
    for what, quota, sizes, ours, wanted in (
        ("the session's node below the quota", QUOTA, ended, entry(b"count=9,bytes=94"), True),
        ("that node, if no quota has ended", QUOTA, others, entry(b"count=9,bytes=94"), False),
        ("that node, at another quota", f"{QUOTA}b", ended, entry(b"count=9,bytes=94"), False),
        ("that node twice", QUOTA, ended, entry(b"count=8,bytes=88"), False),
        ("a node outside the quota", QUOTA, ended, entry(b"count=9,bytes=97"), False),
        ("a node without its bytes", QUOTA, ended, entry(b"count=9,bytes=100"), False),
        ("that node and the version", QUOTA, ended, entry(b"count=9,bytes=94", version=1), False),
    ):
        request = Request(-1, "usage", sizes, f"{quota}/zookeeper_stats")
        expect_equal(is_tolerated(request, entry(b"count=10,bytes=100"), ours), wanted, f"tolerating a difference by {what}")


def check_frames() -> None:
    """Real servers show both differences, and agree again afterwards."""
    judge_oversized()
    judge_usage()
    if harness.proving:
        raise harness.Skipped("two of Apache's servers do not differ")
    with (harness.Ours(settings=SETTINGS, properties=PROPERTIES) as ours,
          harness.Apache(settings=SETTINGS, properties=PROPERTIES).beginning_at(ours.zxid()) as apache):
        run = Differential(0, apache, ours)
        run.connect(0, timeout=300_000)
        for path, flags in (("/a", 0), (QUOTA, 0), *((f"/a/{name}", EPHEMERAL) for name in "bcdefghi"),
                            (f"{QUOTA}/zookeeper_limits", EPHEMERAL), (f"{QUOTA}/zookeeper_stats", 0)):
            run.call(Request(0, CREATE, create_(path, b"count=99,bytes=-1", OPEN, flags), path))
        run.close_session(0)
        run.connect(0, timeout=300_000)
        run.call(Request(0, MULTI, multi_([(CREATE, create_(path, bytes(600_000))) for path in ("/b", "/c")]), "[]"))
        run.compare_state("after both differences")
        expect(not run.differences, run.report())
        for words in ("above jute.maxbuffer", "a quota's usage"):
            expect_equal([entry.count for entry in run.tolerated if words in entry.reason], [1], f"differences about {words}")


def check_cron() -> None:
    if harness.proving:
        raise harness.Skipped("compares the tool with cronsim")
    cron.install_referee()

    def expect_class(case: Case, found: Sequence[int] | None, words: str | None) -> None:
        names = explain(case, found)
        expect(found != referee(case), f"{case}: cronsim gives {found} too")
        expect(any(words in name for name in names) if words else not names, f"{case}: {found} is in the classes {names}")

    # In Santiago, Sunday 7 September 2036 begins at 01:00.
    sunday = Case("*/30 1 * * sun", "America/Santiago", moment_of(2036, 9, 5))
    times = cron.ours(sunday)
    expect_class(sunday, times, "steps over the first hour")
    expect_class(sunday, [times[0] + 60, *times[1:]], None)
    expect_class(sunday, [*times[:-1], times[-1] + 60], None)
    # cronsim reaches that hour from a Saturday on which something is due.
    weekend = sunday._replace(expression="*/30 1 * * sat,sun")
    expect_class(weekend, [time for time in cron.ours(weekend) if time != times[0]], None)

    never = Case("0 0 30 2-2/2 *", "UTC", moment_of(2030, 1, 1))
    expect_class(never, cron.ours(never), "a day that never comes")
    expect_class(never._replace(expression="0 0 28 2-2/2 *"), None, None)
    expect_class(never._replace(expression="0 0 30 2-4/2 *"), None, None)


CHECKS = [
    ("frames-judge", "an oversized frame and an ephemeral quota are tolerated, and similar differences are not", check_frames),
    ("cron-judge", "a skipped midnight and a day that never comes are explained, and wrong times are not", check_cron,
     Trait.SLOW),
]
