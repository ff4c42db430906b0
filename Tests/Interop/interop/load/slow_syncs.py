"""Makes every sync of some servers take longer, as on many cloud disks."""

import os
from collections.abc import Iterable

from .. import harness
from ..metric_scenes import prefix
from ..slow_disk import held_disk
from .generator import Server


def delay(servers: Iterable[Server], milliseconds: float) -> None:
    """Applies to the later starts of the servers."""
    library, setting = held_disk(), os.path.join(harness.temporary_folder(), "slow")
    with open(setting, "w") as file:
        file.write(f"{round(milliseconds * 1000)} " * 2)
    for server in servers:
        prefix(server, "env", f"LD_PRELOAD={library}", f"SLOW_DISK={setting}")
