"""Looks for answers in the manual as a reader does: by a text search, and by following links from the README."""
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

# What a newcomer asks, and the section that answers it.
FIRST_QUESTIONS = {
    "How do I add the package?": "library/GettingStarted.md#take-your-first-lock",
    "How do I test my code?": "library/TestingYourCode.md",
    "What if a holder crashes?": "library/ExclusiveLock.md#when-something-fails",
    "What replaces LeaderLatch?": "library/ChoosingARecipe.md#names-in-curator-kazoo-and-etcd",
    "How do I install a server?": "operations/Production.md#install",
    "Two disks are lost; what now?": "operations/Recovery.md#recover-from-a-survivor",
    "How short can a session be?": "library/Sessions.md#choose-the-session-timeout",
    "What is a safe production setup?": "operations/Production.md#configure-and-start-the-servers",
    "What hardware do I need?": "operations/Production.md#choose-the-hardware",
    "Where is the API reference?": "README.md#the-api-reference",
}
CLICKS = 2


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


def check_clicks(root: Path, questions: dict[str, str] = FIRST_QUESTIONS) -> list[str]:
    """Each answer exists, and its page is at most two links away from the README."""
    reached = {(root / "README.md").resolve()}
    for _ in range(CLICKS):
        reached |= {(page.parent / link[3].partition("#")[0]).resolve() for page in reached if page.suffix == ".md" and page.exists()
                    for link in markdown.LINK.finditer(page.read_text(encoding="utf-8"))}
    complaints = []
    for question, answer in questions.items():
        fault = markdown.link_fault(root, root / "docs/README.md", answer)
        if fault or (root / "docs" / answer.partition("#")[0]).resolve() not in reached:
            complaints.append(f'"{question}": {answer}: {fault or f"more than {CLICKS} clicks from the README"}')
    return complaints
