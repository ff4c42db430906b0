"""Cron expressions, zones and starting times from a seed, for the check `cron`."""

import datetime
import functools
import typing
import zoneinfo

MONTHS = ("january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november",
          "december")
WEEKDAYS = ("sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday")


class Field(typing.NamedTuple):
    low: int
    high: int
    #: After so many it begins again: Sunday is both 0 and 7.
    period: int
    names: tuple = ()


SECOND = MINUTE = Field(0, 59, 60)
HOUR, DAY, MONTH, WEEKDAY = Field(0, 23, 24), Field(1, 31, 31), Field(1, 12, 12, MONTHS), Field(0, 7, 7, WEEKDAYS)
FIELDS = (SECOND, MINUTE, HOUR, DAY, MONTH, WEEKDAY)

SHORT_FORMS = {"@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *", "@monthly": "0 0 1 * *", "@weekly": "0 0 * * 0",
               "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@hourly": "0 * * * *"}

#: Clocks that change at midnight, by half an hour, by two hours, at a quarter to, backwards in summer, or by a day.
ODD_ZONES = ("America/Santiago", "America/Havana", "Africa/Cairo", "Asia/Beirut", "America/Sao_Paulo", "America/Nuuk",
             "Atlantic/Azores", "Australia/Lord_Howe", "Antarctica/Troll", "Pacific/Chatham", "America/St_Johns",
             "Europe/Dublin", "Africa/Casablanca", "Pacific/Apia", "Asia/Tehran")
USUAL_ZONES = ("UTC", "Europe/Berlin", "Europe/London", "America/New_York", "America/Los_Angeles", "Australia/Sydney",
               "Asia/Kolkata")
#: Items that neither side should take in any field.
MISTAKES = ("", "60", "99", "-1", "1-", "1-99", "*/0", "*/", "/5", "1/2/3x", "x", "1.5", "mo", "1#0", "1#6", "8L", "15W",
            "L-2", "**", "*-5", "+5", "*/+2", "1#+2", "1-2-3")
DAY_SECONDS = 86_400


class Case(typing.NamedTuple):
    expression: str
    zone: str
    #: Seconds since 1970.
    after: int

    def __str__(self):
        return f"'{self.expression}' --zone {self.zone} --after {self.after_text}"

    @property
    def after_text(self):
        return datetime.datetime.fromtimestamp(self.after, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def local(moment, zone):
    return datetime.datetime.fromtimestamp(moment, zoneinfo.ZoneInfo(zone))


def offset(moment, zone):
    return int(local(moment, zone).utcoffset().total_seconds())


def changes_between(first, last, zone):
    """The moments at which the zone gets a new offset. Two that cancel out within a week are missed."""
    found = []
    for begin in range(first, last, 7 * DAY_SECONDS):
        end = min(begin + 7 * DAY_SECONDS, last)
        if offset(begin, zone) == offset(end, zone):
            continue
        while end - begin > 1:
            middle = (begin + end) // 2
            begin, end = (middle, end) if offset(middle, zone) == offset(begin, zone) else (begin, middle)
        found.append(end)
    return found


def moment_of(*parts):
    return int(datetime.datetime(*parts, tzinfo=datetime.UTC).timestamp())


@functools.cache
def changes_in(year, zone):
    return changes_between(moment_of(year, 1, 1), moment_of(year + 1, 1, 1), zone)


class Generator:
    def __init__(self, random):
        self.random = random
        # The others are old names or copies.
        self.zones = sorted(name for name in zoneinfo.available_timezones()
                            if "/" in name and not name.startswith(("posix/", "right/")))

    def case(self):
        random = self.random
        zone = random.choice(random.choice((USUAL_ZONES, ODD_ZONES, self.zones)))
        # From 2038 on a zone's file has no list of changes, but a rule. 2100 is no leap year.
        year = random.choice((random.randint(2024, 2036), random.randint(1990, 2023), random.randint(2037, 2104)))
        changes = changes_in(year, zone)
        if changes and self._chance(0.6):
            change = random.choice(changes)
            distance = random.choice((0, 1, -1, random.randint(-7_200, 7_200), random.randint(0, 2 * DAY_SECONDS)))
            return Case(self._expression(self._hours_at(change, zone)), zone, change - distance)
        month_end = moment_of(year, random.randint(1, 12), 1) - offset(moment_of(year, 1, 1), zone)
        leap_day = moment_of(year // 4 * 4, 2, 28)
        after = random.choice((month_end - random.choice((0, 1, random.randint(0, 3 * DAY_SECONDS))),
                               leap_day + random.randint(-DAY_SECONDS, 2 * DAY_SECONDS),
                               moment_of(year, 1, 1) + random.randint(0, 365 * DAY_SECONDS)))
        return Case((f"CRON_TZ={zone} " if self._chance(0.01) else "") + self._expression(()), zone, after)

    def _chance(self, share):
        return self.random.random() < share

    @staticmethod
    def _hours_at(change, zone):
        """The hours that the clocks show, or leave out, around a change."""
        shown = change + offset(change - 1, zone)
        return [(shown + shift) // 3_600 % 24 for shift in (-3_600, -1, 0, 0, 3_600)]

    def _expression(self, hours):
        """With `hours` it is due in one of them on most days."""
        random = self.random
        if self._chance(0.01):
            return random.choice(sorted(SHORT_FORMS))
        open_share = 0.9 if hours else 0.45
        words = [self._field(MINUTE, 0.1), self._field(HOUR, 0.25, hours), self._field(DAY, open_share, (28, 29, 30, 31)),
                 self._field(MONTH, open_share + 0.05, (2,)), self._field(WEEKDAY, open_share)]
        if self._chance(0.15):
            if self._chance(0.9):
                words[random.choice((2, 4))] = random.choice("***?")
            words.insert(0, self._field(SECOND, 0.05))
        if self._chance(0.03):
            words[random.randrange(len(words))] = random.choice(MISTAKES) + random.choice(("", ",1"))
        return random.choice((" ",) * 30 + ("  ", "\t")).join(words)

    def _field(self, field, open_share, favourites=()):
        if self._chance(open_share):
            return "*"
        return ",".join(self._item(field, favourites) for _ in range(self.random.choice((1, 1, 1, 1, 2, 2, 3, 5))))

    def _item(self, field, favourites):
        random = self.random
        first, last = (random.choice(favourites) if favourites and self._chance(0.8 if field is HOUR else 0.3)
                       else random.randint(field.low, field.high) for _ in range(2))
        if field is DAY and self._chance(0.15):
            return "LW" if self._chance(0.1) else random.choice("LLl")
        if field is WEEKDAY and self._chance(0.25):
            return self._value(first, field) + random.choice(("L", "L", "#1", "#2", "#3", "#4", "#5"))
        if self._chance(0.5):
            return self._value(first, field)
        if self._chance(0.95):
            first, last = sorted((first, last))
        span = f"{self._value(first, field)}-{self._value(last, field)}"
        step = random.choice((random.randint(1, 6), random.randint(1, field.period)))
        if self._chance(0.01):
            step += field.period
        return random.choice((span, span, span, f"{span}/{step}", f"*/{step}", f"*/{step}",
                              f"{self._value(first, field)}/{step}"))

    def _value(self, number, field):
        if field.names and self._chance(0.35):
            name = field.names[(number - field.low) % field.period]
            return self.random.choice((str.lower, str.upper, str.title))(name if self._chance(0.05) else name[:3])
        return f"{number:02}" if self._chance(0.05) else str(number)
