"""What a stage is, and which stages a command line selects."""
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

Depth = Literal["quick", "gate", "deep", "pre-release"]

#: The depths of the stages that each group runs.
GROUPS: dict[str, tuple[Depth, ...]] = {
    "quick": ("quick",), "gate": ("quick", "gate"), "deep": ("deep",), "pre-release": ("pre-release",),
}


@dataclass(frozen=True)
class Stage:
    name: str
    depth: Depth
    summary: str
    #: Bash commands, run in the top folder of the repository. All of them run, even if one fails.
    commands: Sequence[str]
    #: The build stages whose products the commands use.
    needs: Sequence[str] = ()
    #: A stage that takes longer is stopped and has failed. The limit only catches hangs.
    limit_minutes: float = 30

    @property
    def uses_seed(self) -> bool:
        return any("$SEED" in command for command in self.commands)


def select(stages: Sequence[Stage], names: Sequence[str]) -> list[Stage]:
    """The named stages and groups together with the builds that they need, in the order of `stages`."""
    depths = {depth for name in names for depth in GROUPS.get(name, ())}
    chosen = [stage for stage in stages if stage.name in names or stage.depth in depths]
    return [stage for stage in stages if stage in chosen or any(stage.name in other.needs for other in chosen)]
