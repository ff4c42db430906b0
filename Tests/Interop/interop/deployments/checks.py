"""Deployments of the service in `embedded`. Each check restarts many processes, or expects locks to survive a failover."""

from .. import harness, kube_control_plane
from ..embedded.namespaces import isolated
from ..traits import Trait, having
from .members import kill_at_steps, rename, replace_dead, resize, roll_back, upgrade
from .outages import dedicated_names, embedded_names, searched_names
from .pods import stateful_set
from .restarts import directory, full_disk, overlap, slow_start
from .restores import lost_volume, old_copy, restore

CHECKS = having(Trait.SLOW | Trait.ALONE, [
    ("deploy-overlap", "20 restarts overlap the old process, and the replica is a member again", isolated(overlap, 20)),
    ("deploy-full-disk", "a member rejoins by itself when its full disk has room again", isolated(full_disk)),
    ("deploy-slow-start", "a call waits for a first quorum that takes longer than the connect timeout",
     isolated(slow_start)),
    ("deploy-directory", "a relative data directory survives a change of the working directory", isolated(directory)),
    ("deploy-names", "embedded members elect a new leader while names fail or hang", isolated(embedded_names)),
    ("deploy-names-searched", "short names outlast a silent zone, and a denied name is forgotten", isolated(searched_names)),
    ("deploy-names-dedicated", "dedicated servers and their clients fail over while names fail or hang",
     isolated(dedicated_names)),
    ("members-resize", "rolling deploys take an embedded ensemble from three members to five and back",
     isolated(resize)),
    ("members-rename", "rolling deploys rename all members, and replace a running one", isolated(rename)),
    ("members-dead", "a rolling deploy replaces a dead member, and the new list survives lost volumes",
     isolated(replace_dead)),
    ("members-restore", "restored data runs with the deployed list, and removed members can return", isolated(restore)),
    ("members-old-copy", "a recovered copy from before a change of the members gets a quorum", isolated(old_copy)),
    ("members-lost-volume", "an emptied member learns the stored list before it begins a history with newcomers",
     isolated(lost_volume)),
])
LONG_CHECKS = having(Trait.SLOW | Trait.ALONE, [
    ("earlier-members", "embedded replicas of the last release are upgraded and downgraded, and then grow to five",
     isolated(upgrade, prepare=lambda: harness.program_before("embedded-replica"))),
    ("restarts-500", "500 restarts overlap the old process, half of them on a slow disk",
     isolated(overlap, 500, seconds=7200)),
    ("members-rollback", "rollouts that stop after any replica and are rolled back change nothing", isolated(roll_back)),
    ("members-kills", "the old or the new list is in force when any process is killed at any step of a rollout",
     isolated(kill_at_steps, 5, seconds=1800)),
    ("members-statefulset", "the Kubernetes controllers take a StatefulSet from three members to five",
     isolated(stateful_set, prepare=kube_control_plane.install)),
])
