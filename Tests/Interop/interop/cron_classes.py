"""Where Conclave and cronsim differ on purpose. Tests/Interop/README.md names each class.

No class excuses a wrong time. For a spelling, cronsim gets the same in other words and must give our times. For a change of
the clocks, cronsim says what the clocks must show, the manual's rule makes moments of that, and each time that only one side
has must fit a class.
"""

import itertools
import re
import zoneinfo

from .cron_cases import (
    DAY,
    DAY_SECONDS,
    FIELDS,
    SHORT_FORMS,
    WEEKDAY,
    changes_between,
    local,
    offset,
)

#: Times of each expression.
COUNT = 10
#: cronsim can go round in circles where the clocks go back. Otherwise a time takes less than 200 steps.
STEP_LIMIT = 20_000


def simulate(expression, start):
    """cronsim's iterator; None if it refuses the expression."""
    # The check installs the package when it begins.
    from cronsim import CronSim, CronSimError
    try:
        return CronSim(expression, start)
    except CronSimError:
        return None


def referee(case):
    """Seconds since 1970; None if the expression is refused."""
    times = simulate(case.expression, local(case.after, case.zone))
    if times is None:
        return None
    tick, steps = times.tick, iter(range(STEP_LIMIT))

    def limited_tick(seconds=1):
        next(steps)  # Its StopIteration ends the times.
        tick(seconds)

    times.tick = limited_tick
    return [int(time.timestamp()) for time in itertools.islice(times, COUNT)]


def fields_of(expression):
    words = expression.lower().split()
    return list(zip(words, FIELDS[-len(words):], strict=True)) if len(words) in (5, 6) else []


def items_of(expression):
    return [(item, field) for word, field in fields_of(expression) for item in word.split(",")]


# Spellings. Each function writes one item of a list so that cronsim understands it.

def number(text, field):
    names = [name[:3] for name in field.names]
    value = field.low + names.index(text) if text in names else int(text) if text.isdigit() else None
    return value if value is not None and field.low <= value <= field.high else None


def span(item, field):
    """First, last and step of a range; None for another item."""
    found = re.fullmatch(r"(\w+)-(\w+)(?:/(\d+))?", item)
    parts = found and (number(found.group(1), field), number(found.group(2), field), int(found.group(3) or 1))
    return parts if parts and None not in parts and 1 <= parts[2] <= field.period else None


def without_full_names(item, field):
    for name in field.names:
        item = item.replace(name, name[:3])
    return item


def without_name_before_l(item, field):
    found = field is WEEKDAY and re.fullmatch(r"([a-z]{3})l", item)
    return f"{value}l" if found and (value := number(found.group(1), field)) is not None else item


def without_going_round(item, field):
    first, last, step = span(item, field) or (0, 0, 1)
    if first <= last:
        return item
    return ",".join(str(field.low + (value - field.low) % field.period)
                    for value in range(first, last + field.period + 1, step))


def without_range_of_one(item, field):
    parts = span(item, field)
    return str(parts[0]) if parts and parts[0] == parts[1] and "/" in item else item


def each_item(change):
    return lambda expression: " ".join(",".join(change(item, field) for item in word.split(","))
                                       for word, field in fields_of(expression)) or expression


def without_question_mark(expression):
    return " ".join("*" if word == "?" and field in (DAY, WEEKDAY) else word
                    for word, field in fields_of(expression)) or expression


SPELLINGS = {
    "only Conclave takes CRON_TZ=": lambda expression: re.sub(r"^cron_tz=\S+ ", "", expression),
    "only Conclave takes short forms": lambda expression: SHORT_FORMS.get(expression, expression),
    "only Conclave takes a plus sign": lambda expression: re.sub(r"(^|[ ,/#-])\+(?=\d)", r"\1", expression),
    "only Conclave takes ? as the day or the weekday": without_question_mark,
    "only Conclave takes full names": each_item(without_full_names),
    "only Conclave takes a name before L": each_item(without_name_before_l),
    "only Conclave takes ranges that go round": each_item(without_going_round),
    "a range of one value with a step: cronsim goes on to the end of the field": each_item(without_range_of_one),
}


# What only cronsim takes.

def has_day_and_weekday(case):
    words = case.expression.split()
    return len(words) == 6 and not words[3].startswith("*") and not words[5].startswith("*")


def has_long_step(case):
    return any((found := re.search(r"/(\d+)$", item)) and int(found.group(1)) > field.period
               for item, field in items_of(case.expression))


def never_comes_in_range_of_one(case):
    respelled = each_item(without_range_of_one)(case.expression)
    return respelled.split() != case.expression.lower().split() and not referee(case._replace(expression=respelled))


REFUSALS = {
    "only cronsim takes LW, the last working day": lambda case: ("lw", DAY) in items_of(case.expression),
    "only cronsim takes a step that is longer than its field": has_long_step,
    "only cronsim takes both a day and a weekday with seconds": has_day_and_weekday,
    "only cronsim takes a day that never comes, and gives no time": lambda case: referee(case) == [],
    "a range of one value with a step leaves a day that never comes: cronsim goes on to the end of the field":
        never_comes_in_range_of_one,
}


# Changes of the clocks.

def is_fixed(case):
    minute, hour = case.expression.split()[-5:-3]
    return not minute.startswith("*") and not hour.startswith("*")


def has_seconds(case):
    return len(case.expression.split()) == 6


def by_the_manual(case):
    """cronsim's times without a zone, as moments by the manual's table on daylight saving time."""
    zone, moments = zoneinfo.ZoneInfo(case.zone), []
    earliest = case.after + min(offset(case.after, case.zone), offset(case.after + DAY_SECONDS, case.zone))
    for shown in simulate(case.expression, local(earliest, "UTC").replace(tzinfo=None)) or ():
        first, second = (int(shown.replace(tzinfo=zone, fold=fold).timestamp()) for fold in (0, 1))
        if len(moments) == COUNT and min(first, second) > moments[-1]:
            break
        if first > second:  # The clocks leave it out.
            due = changes_between(second, first, case.zone) if is_fixed(case) else []
        else:
            due = [first] if is_fixed(case) else [first, second]
        moments = sorted({*moments, *(moment for moment in due if moment > case.after)})[:COUNT]
    return moments


def steps_over_first_hour(case, change):
    """Whether cronsim jumps to the midnight that the clocks leave out, and then adds an hour to reach the next hour.

    It jumps only from a day on which nothing is due, and adds the hour only if nothing is due in the hour of midnight.
    """
    timetable, eve = simulate(case.expression, local(change, "UTC")), local(change - 1, case.zone).date()
    return 0 not in timetable.hours and not (eve.month in timetable.months and timetable.match_day(eve))


def class_of_time(case, moment, is_ours):
    """Why only one side has this time; None if there is no good reason."""
    if is_fixed(case) and not has_seconds(case):
        if not is_ours and moment <= case.after and local(case.after, case.zone).fold:
            return "a start in the repeated hour: cronsim gives fixed times that have passed"
        return None
    for change in changes_between(moment - DAY_SECONDS, moment, case.zone):
        shift = offset(change, case.zone) - offset(change - 1, case.zone)
        shown = (change + offset(change - 1, case.zone)) % DAY_SECONDS
        if is_fixed(case) and (shift > 0 and moment == change if is_ours else moment < change - shift):
            return "a fixed time with seconds: cronsim leaves it out or repeats it when the clocks change"
        if not is_ours and not shown and moment == change and shift > 0:
            return "the clocks leave out midnight: cronsim gives it all the same"
        if is_ours and not shown and shift == 3_600 and moment < change + shift and steps_over_first_hour(case, change):
            return "the clocks leave out midnight: cronsim steps over the first hour of that day"
        if is_ours and (shift % 3_600 or shown % 3_600):
            return "the clocks change by half an hour or within an hour: cronsim steps over times of that day"
    return None


def goes_back(case, found, wanted):
    """Whether cronsim gives an earlier time, or no more, where the clocks go back within an hour, as from 3:45 to 2:45."""
    if is_fixed(case) and not has_seconds(case):
        return False
    times = [case.after, *wanted]
    stretches = [(moment, moment + 3_600) for before, moment in itertools.pairwise(times) if moment <= before]
    if len(wanted) < len(found) and wanted == found[:len(wanted)]:
        stretches.append((times[-1] - 3_600, found[len(wanted)]))
    return any(offset(change, case.zone) < offset(change - 1, case.zone) and (change + offset(change, case.zone)) % 3_600
               for stretch in stretches for change in changes_between(*stretch, case.zone))


def classes_of_clocks(case, found, wanted):
    if found != by_the_manual(case):
        return set()
    if goes_back(case, found, wanted):
        return {"the clocks go back within an hour: cronsim goes round in circles"}
    if len(found) != len(wanted):
        return set()
    last = min(found[-1], wanted[-1])
    names = {class_of_time(case, moment, moment in found) for moment in {*found} ^ {*wanted} if moment <= last}
    return set() if None in names else names


def explain(case, found):
    """The classes that make cronsim's answer into ours; none if they do not."""
    if found is None:
        return {name for name, applies in REFUSALS.items() if applies(case)}
    names, case = set(), case._replace(expression=" ".join(case.expression.lower().split()))
    for name, respell in SPELLINGS.items():
        if (expression := respell(case.expression)) != case.expression:
            names, case = names | {name}, case._replace(expression=expression)
    wanted = referee(case)
    if found == wanted:
        return names
    clocks = found and wanted is not None and classes_of_clocks(case, found, wanted)
    return names | clocks if clocks else set()
