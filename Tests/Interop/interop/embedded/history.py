"""The safety checks over the reports of all processes that a case has started."""

from itertools import pairwise

from .expectations import expect
from .replica import Replica, Report


class History:
    def __init__(self) -> None:
        self.replicas: list[Replica] = []
        self._destroyed: set[str] = set()

    def reports(self, kind: str, since: float = 0) -> list[Report]:
        return sorted(report for replica in self.replicas for report in replica.reports(kind, since))

    def allow_loss(self, since: float) -> None:
        """Exempts the writes from that time until now, because the case has destroyed all their copies."""
        self._destroyed |= {report.value for report in self.reports("wrote", since)}

    def check(self, ledger: list[str], listed_at: float) -> None:
        """Checks terms, tokens and writes. The nodes of the ledger are named TOKEN-NUMBER-SEQUENCE."""
        terms = self.reports("began")
        last_valid = {report.value: report.moment for report in self.reports("leads")}
        for old, new in pairwise(terms):
            expect(int(old.value) < int(new.value), f"tokens rise, but {new.value} follows {old.value}")
            expect(last_valid.get(old.value, 0) < new.moment, f"term {old.value} is invalid when {new.value} begins")
        tokens = [report.value for report in terms + self.reports("locked")]
        expect(len(set(tokens)) == len(tokens), "no token repeats")

        entries = sorted((name.split("-") for name in ledger), key=lambda entry: int(entry[2]))
        writers = [int(token) for token, _, _ in entries]
        expect(writers == sorted(writers), "no term writes after its successor has written")
        written = {report.value for report in self.reports("wrote") if report.moment < listed_at} - self._destroyed
        lost = written - {f"{token}-{number}" for token, number, _ in entries}
        expect(written and not lost, f"all {len(written)} acknowledged writes exist, but {len(lost)} are lost")
        print(f"  terms without overlap or repeated token: {len(terms)}; acknowledged writes kept: {len(written)}")
