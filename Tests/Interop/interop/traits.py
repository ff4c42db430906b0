"""What a check says about itself.

A module lists its checks in CHECKS, and those that run only on request in LONG_CHECKS. Each entry has a name, a
description, a function and optionally its traits. The function passes by returning, and fails by raising `Failure`.
"""

import enum


class Trait(enum.Flag):
    NONE = 0
    #: The check is left out of the gate, and runs with `--part slow`.
    SLOW = enum.auto()
    #: Nothing runs beside the check, because it measures or loads the machine.
    ALONE = enum.auto()
    #: Apache's release matters, so the check runs against both. All others run against the newer one.
    BOTH_RELEASES = enum.auto()


def having(traits, checks):
    """Gives all the checks the same traits."""
    return [(*check, traits) for check in checks]
