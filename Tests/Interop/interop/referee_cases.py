"""What a generated file is to those who judge it, and the verdict on what two servers did with it."""

import dataclasses
import re
import typing

#: Words that blame a password.
BLAME = r"password does not open|needs a password|wrong password|password is wrong"

#: Classes of differences that are counted and are no failure.
UNMARKED = "intended: a PKCS12 trust store without key and marked entry counts, with a warning"
NAMESAKES = "intended: both authorities of one name in a PEM trust store count"
AS_MEANT = "intended: what an editor or `cat` has done to a file is read as it was meant"
BY_NAME = "intended: a certificate without a subject is known by an alternative name, not by an empty id"
ONLY_APACHE = "only Apache admits, and Conclave names the cause"
TOLERANT = "Apache cannot use the file; Conclave starts, and admits only whom it names"


class Answer(typing.NamedTuple):
    #: What the server says that the client is; None if it is refused.
    identities: list | None
    #: The names of the certificates that the server has sent.
    chain: list | None = None


class Visitor(typing.NamedTuple):
    name: str
    #: Takes a port, and returns an `Answer`.
    visit: typing.Callable
    #: Whether a person who reads the file would let it in.
    is_named: bool
    #: A pattern for the log, should only Apache's server admit it.
    cause: str = ""


@dataclasses.dataclass
class Case:
    name: str
    visitors: list
    #: Lines of the configuration.
    settings: dict = dataclasses.field(default_factory=dict)
    #: Options `-D` of Java.
    properties: dict = dataclasses.field(default_factory=dict)
    environment: dict = dataclasses.field(default_factory=dict)
    #: A pattern for what Conclave says if it does not start, or refuses whom Apache's server admits.
    cause: str = ""
    #: Whether the configuration or a visitor has a wrong password, so that the log may say so.
    is_password_wrong: bool = False
    #: `UNMARKED`, `NAMESAKES` or `AS_MEANT`.
    intended: str = ""
    #: Whether a server of Apache's with a JVM of its own confirms the referee.
    is_confirmed: bool = False
    #: What is shown of the input when the case fails.
    shown: str = ""


def verdict(case, is_usable, theirs, ours, log):
    """Returns the classes in which a case counts, and what is wrong.

    `is_usable` is whether Apache's server could load the files. `theirs` and `ours` have an answer for each visitor; `ours`
    is None if Conclave did not start. `log` is all that Conclave has said.
    """
    def says(pattern):
        return bool(pattern and re.search(pattern, log))
    wrong, classes = [], set()
    last = log.strip().rpartition("\n")[2]
    if says(BLAME) and not case.is_password_wrong:
        wrong.append(f"blames a right password: {last}")
    if ours is None:
        is_served = any(answer.identities is not None for answer in theirs)
        if not wrong and (is_served or case.cause) and not says(case.cause):
            wrong.append(f"does not start, and does not name the cause ({case.cause or 'there is none'}): {last}")
        return {ONLY_APACHE if is_served else "neither serves"}, wrong
    if not is_usable:
        classes.add(UNMARKED if case.intended == UNMARKED else TOLERANT)
    if case.intended == UNMARKED and not says("marked as trusted"):
        wrong.append("no warning that nothing is marked as trusted")
    for visitor, their, our in zip(case.visitors, theirs, ours):
        if their.chain and our.chain and their.chain != our.chain:
            # Apache's reader drops a certificate that shares a line with the one before.
            if case.intended == AS_MEANT and set(their.chain) < set(our.chain):
                classes.add(AS_MEANT)
            else:
                wrong.append(f"sends the chain {our.chain}, Apache {their.chain}")
        if our.identities == their.identities:
            continue
        if our.identities is None:
            classes.add(ONLY_APACHE)
            if not says(visitor.cause) and not says(case.cause):
                wrong.append(f"refuses {visitor.name}, whom Apache admits, and does not name the cause")
        elif their.identities is not None and visitor.name.startswith("no-subject") and "URI:" in str(our.identities):
            classes.add(BY_NAME)
        elif their.identities is not None:
            wrong.append(f"takes {visitor.name} for {our.identities}, Apache for {their.identities}")
        elif not visitor.is_named or is_usable and not case.intended:
            wrong.append(f"ADMITS {visitor.name}, whom Apache refuses")
        elif is_usable:
            classes.add(case.intended)
    return classes or {"the same answers"}, list(dict.fromkeys(wrong))
