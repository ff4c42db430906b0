"""Searches the manual for the words of ZooKeeper's and etcd's documentation."""
import re
from pathlib import Path

from . import markdown

HITS = 3

# What a reader types, and the page that answers it.
QUESTIONS = {
    "leader election": "LeaderElection",
    "distributed lock": "ExclusiveLock",
    "fencing token": "Fencing",
    "service discovery": "ServiceDiscovery",
    "group membership": "ServiceDiscovery",
    "two-phase commit": "TwoPhaseCommit",
    "session expiration": "Sessions",
    "ephemeral node": "NodesAndTransactions",
    "linearizable": "NodesAndTransactions",
    "compare-and-swap": "NodesAndTransactions",
    "quota": "NodesAndTransactions",
    "persistent watch": "Watches",
    "idempotent": "ErrorHandling",
    "backoff": "Connecting",
    "replication": "Ensembles",
    "failover": "Ensembles",
    "network partition": "Ensembles",
    "split brain": "Ensembles",
    "rolling upgrade": "Ensembles",
    "dynamic reconfiguration": "Reconfiguration",
    "point-in-time": "Backups",
    "corruption": "Recovery",
    "cluster id": "StorageInternals",
    "data directory": "RunningAServer",
    "compaction": "RunningAServer",
    "health check": "Monitoring",
    "four-letter word": "Monitoring",
    "mutual TLS": "TLS",
    "access control list": "ACLsAndAuditLog",
    "throughput": "Performance",
}


def score(page: Path, phrase: str) -> tuple[int, int, int]:
    """How often a phrase occurs in the title, in the headings and in the whole text, compared in that order.

    Case does not count, nor does the difference between a hyphen, a blank and a line break. Addresses of links and HTML
    comments are not searched, because a reader does not see them.
    """
    pattern = re.compile(r"\b" + r"[-\s]+".join(map(re.escape, re.split(r"[- ]", phrase))), re.IGNORECASE)
    titles = list(markdown.headings(page).values())
    text = markdown.LINK.sub(r"\2", re.sub(r"<!--.*?-->", "", page.read_text(encoding="utf-8"), flags=re.DOTALL))
    in_headings = [len(pattern.findall(title)) for title in titles]
    return sum(in_headings[:1]), sum(in_headings), len(pattern.findall(text))


def check(root: Path, questions: dict[str, str] = QUESTIONS) -> list[str]:
    """The page that answers is among the first three hits in the manual and the top folder. A tie counts against it."""
    pages = sorted([*root.glob("*.md"), *markdown.manual(root / "docs")])
    complaints = []
    for phrase, name in questions.items():
        scores = {page.relative_to(root).as_posix(): score(page, phrase) for page in pages}
        answer = next((page for page in scores if page.endswith(f"/{name}.md")), f"{name}.md")
        own = scores.pop(answer, (0, 0, 0))
        ahead = [page for page, other in scores.items() if other >= own]
        if not any(own):
            complaints.append(f'{answer}: a search for "{phrase}" does not find it')
        elif len(ahead) >= HITS:
            complaints.append(f'{answer}: a search for "{phrase}" finds it after {", ".join(ahead)}')
    return complaints
