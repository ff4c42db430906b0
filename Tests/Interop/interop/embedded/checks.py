"""Measures the service, and follows the procedures of docs/library/Embedding.md. `--verbose` prints the figures."""

from ..traits import Trait
from . import costs, failover, isolation, procedures, storage
from .namespaces import isolated

CHECKS = []
LONG_CHECKS = [("embedded-" + case.__name__.replace("_", "-"), case.__doc__, isolated(case), Trait.SLOW | Trait.ALONE)
               for subject in (failover, storage, isolation, procedures, costs) for case in subject.CASES]
