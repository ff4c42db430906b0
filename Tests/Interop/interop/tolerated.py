"""Differences between Apache's server and ours that are no faults, each with its reason."""

import re
import struct

from .jute import *


class Tolerated:
    """A difference that is no fault, with its reason; counted, so that the table stays honest."""

    def __init__(self, reason, applies, counts_otherwise=False):
        """`counts_otherwise`: one server has spent a zxid that the other has not."""
        self.reason, self.applies, self.counts_otherwise, self.count = reason, applies, counts_otherwise, 0


#: Writes that are decoded before they get a zxid in some releases, and with it in others.
UNDECODED = (CREATE, CREATE2, CREATE_CONTAINER, CREATE_TTL, DELETE, SET_DATA, SET_ACL, RECONFIG)


def both_replied(apache, ours):
    return isinstance(apache, tuple) and apache[:1] == ours[:1] == ("reply",)


def with_create_results(outcome):
    """The outcome of a multi with every create2 result as that of a create."""
    return outcome[:4] + (tuple(result[:2] if result[0] == CREATE else (CREATE, result[1]) if result[0] == CREATE2
                                else result for result in outcome[4]),)


def with_unnamed_changes(value):
    """The same with events that do not say which transaction they are about."""
    if isinstance(value, Event):
        return value._replace(zxid=-1)
    if isinstance(value, dict):
        return {key: with_unnamed_changes(part) for key, part in value.items()}
    if isinstance(value, tuple) and not hasattr(value, "_fields"):
        return tuple(with_unnamed_changes(part) for part in value)
    return value


def has_null_identity(request):
    return "None)" in request.text and "acl" in request.text


def fails_before_null_acl(request, results):
    """Whether a multi was rolled back because of an operation that precedes its first null ACL."""
    earlier = request.text.partition("acl None")[0].count("; ")
    return all(result[0] == -1 for result in results) and any(result[1] != 0 for result in results[:earlier])


def oversized_refusal(size):
    """The body with which ours refuses a transaction: one failed result, the end mark, the frame's size and the limit."""
    return struct.pack(">i?iii?iii", -1, False, -8, -8, -1, True, -1, size, MAXIMUM_FRAME)


def refuses_oversized(request, apache, ours):
    size, xid = 8 + len(request.body), "its xid" if request.xid is None else request.xid
    return (size > MAXIMUM_FRAME and apache == ("closed",)
            and ours[:2] + ours[3:] == ("reply", xid, -8, (("body", oversized_refusal(size)),)))


def is_within(path, top):
    return (path + "/").startswith(top + "/")


def ending_quotas(ephemerals):
    """The paths whose quotas end with a session that has these ephemeral nodes."""
    return [found[1] for path in ephemerals if (found := re.fullmatch("/zookeeper/quota(/.+)/zookeeper_limits", path))]


def counts_in_other_order(request, apache, ours):
    """Whether two entries of a usage node differ only by nodes that one server has deleted before their quota's limits.

    The request's text is the usage node's path, and its body has the size of each ephemeral node of the ended session.
    A node that is deleted after the limits counts against the next quota above them.
    """
    quota = request.text.removeprefix("/zookeeper/quota").removesuffix("/zookeeper_stats")
    ended = [path for path in ending_quotas(request.body) if is_within(path, quota)]
    possible = {(0, 0)}
    for path, size in request.body.items():
        if any(is_within(path, top) for top in ended):
            possible = {(count + sign, total + sign * size) for count, total in possible for sign in (-1, 0, 1)}
    theirs, own = (re.fullmatch(rb"count=(-?\d+),bytes=(-?\d+)(.*)", entry[0]) for entry in (apache, ours))
    return bool(theirs and own and (int(theirs[1]) - int(own[1]), int(theirs[2]) - int(own[2])) in possible
                and (theirs[3], apache[1]._replace(length=len(ours[0])), apache[2]) == (own[3], ours[1], ours[2]))


# Each: reason, predicate(request, what Apache answered, what ours answered) -> bool. Outcomes are normalised:
# ("reply", xid, zxid, error, value). The text before the first semicolon is what a run reports.
def tolerated_table():
    return [
        Tolerated("3.8.0 sends events without the zxid of their change; 3.9.0 and later, and ours, with it (ZOOKEEPER-4655)",
                  lambda request, apache, ours: apache == with_unnamed_changes(apache) == with_unnamed_changes(ours)),
        Tolerated("3.8.0 sends the results so far behind the -5 header of a multiRead that breaks off; "
                  "a reply with an error has no body",
                  lambda request, apache, ours: request.operation == MULTI_READ and both_replied(apache, ours)
                  and apache[:4] == ours[:4] and apache[3] == -5),
        Tolerated("3.8.0 sends an empty result behind the -5 header of a multi it stumbled over, and leaves its zxid out "
                  "of the log; a reply with an error has no body",
                  lambda request, apache, ours: request.operation == MULTI and both_replied(apache, ours)
                  and apache[3] == ours[3] == -5 and ours[2] - apache[2] in (0, 1), counts_otherwise=True),
        Tolerated("3.9.0 and later spend no zxid on a write that they cannot decode; 3.8.0 and ours do",
                  lambda request, apache, ours: request.operation in UNDECODED and both_replied(apache, ours)
                  and apache[3] == ours[3] == -5 and apache[4] == ours[4] and ours[2] - apache[2] == 1, counts_otherwise=True),
        Tolerated("3.9.0 and later stumble over an ACL that is null in a transaction; it is invalid, as it is in a create",
                  lambda request, apache, ours: request.operation == MULTI and both_replied(apache, ours)
                  and "acl None" in request.text and apache[3] == -5 and ours[3] == 0 and ours[2] - apache[2] in (0, 1)
                  and ((-1, -114, -114) in ours[4] or fails_before_null_acl(request, ours[4])), counts_otherwise=True),
        Tolerated("3.9.0 and later look for the node of a deleteContainer; 3.8.0 and ours refuse it, for only servers send it",
                  lambda request, apache, ours: request.operation == DELETE_CONTAINER and both_replied(apache, ours)
                  and apache[:3] == ours[:3] and (apache[3], ours[3]) == (-101, -8)),
        Tolerated("3.8.0 answers a create2 within a multi as a create; 3.8.2 and later, and ours, with the Stat",
                  lambda request, apache, ours: request.operation == MULTI and both_replied(apache, ours)
                  and apache[3] == ours[3] == 0 and with_create_results(apache) == with_create_results(ours)),
        Tolerated("3.8.0 lets anybody ask whether a node exists; 3.8.4 and later, and ours, want READ (ZOOKEEPER-2590)",
                  lambda request, apache, ours: request.operation == EXISTS and both_replied(apache, ours)
                  and apache[:3] == ours[:3] and apache[3] == 0 and ours[3] == -102),
        Tolerated("3.8.0 counts a recursive watch twice, for it is in both lists; 3.9.0 and later, and ours, once",
                  lambda request, apache, ours: request.text == "counters"
                  and {**apache, "watch_count": ""} == {**ours, "watch_count": ""}
                  and 0 < int(ours["watch_count"]) < int(apache["watch_count"])),
        Tolerated("3.8.0 stumbles over a null identity in an ACL; the list is invalid",
                  lambda request, apache, ours: has_null_identity(request) and both_replied(apache, ours)
                  and apache[:3] == ours[:3] and apache[3] == -5
                  and (ours[3] == -114 or request.operation == MULTI and (-1, -114, -114) in ours[4])),
        Tolerated("3.8.0 stumbles over a path without a slash when it looks for watches; ours has none there",
                  lambda request, apache, ours: request.operation in (CHECK_WATCHES, REMOVE_WATCHES)
                  and both_replied(apache, ours) and apache[:3] == ours[:3] and (apache[3], ours[3]) == (-5, -121)
                  and not request.text.removeprefix("bytes behind: ").startswith(("'/", '"/'))),
        Tolerated("3.8.0 says yes to checkWatches when anybody at all watches the path; ours when the asking connection does",
                  lambda request, apache, ours: request.operation == CHECK_WATCHES and both_replied(apache, ours)
                  and apache[:3] == ours[:3] and (apache[3], ours[3]) == (0, -121)),
        Tolerated("3.8.0 answers a null path with -8 where it looks at the path first, with -5 where it stumbles over it, and "
                  "echoes it to a sync; ours always answers -5",
                  lambda request, apache, ours: request.text.removeprefix("bytes behind: ").startswith("None")
                  and both_replied(apache, ours) and apache[:3] == ours[:3] and ours[3] == -5
                  and (apache[3] in (-5, -6, -8, -121) or request.operation == SYNC)),
        Tolerated("3.8.0 counts the root among its own descendants when it is asked for by the empty path; ours does not",
                  lambda request, apache, ours: request.operation == GET_ALL_CHILDREN_NUMBER and request.text.endswith("''")
                  and both_replied(apache, ours) and apache[:4] == ours[:4] and apache[4][0] == ours[4][0] + 1),
        Tolerated("3.8.0 forgets the connection of a session when an earlier one of the same session is torn down "
                  "late; it then leaves it open when the session moves",
                  lambda request, apache, ours: request.operation == "moved" and ours == (True,)),
        Tolerated("3.8.0 sometimes leaves a connection open after it refused an unknown operation or closed the session; "
                  "ours must close it",
                  lambda request, apache, ours: apache == ("closed", False) and ours == ("closed", True)),
        Tolerated("Apache's servers close the connection at a frame above jute.maxbuffer; ours refuses the request",
                  lambda request, apache, ours: request.operation == MULTI and refuses_oversized(request, apache, ours)),
        Tolerated("a quota's usage depends on the order in which a session's ephemeral limits and other nodes are deleted; "
                  "Apache's order is that of a hash set",
                  lambda request, apache, ours: request.operation == "usage" and counts_in_other_order(request, apache, ours)),
    ]


#: Of bad input (see `hostile`): beginning of its name -> reason, predicate(what Apache's server did, what ours did).
BAD_INPUT = {
    "length one too long": ("Apache's servers close the connection; ours refuses the request, with both numbers, and goes on",
                            lambda apache, ours: apache == ["closed"] and ours[0][4:8] == int_(-8)
                            and ours[1:] == ["ping answered"]),
    "ACL of -": ("3.8.0 takes a negative length of a list for an empty list; a decoding error",
                 lambda apache, ours: ours[0][-4:] == int_(-5)),
    "auth cut": ("3.8.0 closes without an answer to an auth packet that is cut; -115 comes before the close",
                 lambda apache, ours: apache == ["closed"] and ours[-1] == "closed"),
    "operation 5 on None": ("3.8.0 looks at the path before it stumbles over null; -5 as for every other null path",
                            lambda apache, ours: apache[0][-4:] == int_(-8) and ours[0][-4:] == int_(-5)),
    "operation 7 on None": ("3.8.0 looks at the path before it stumbles over null; -5 as for every other null path",
                            lambda apache, ours: apache[0][-4:] == int_(-8) and ours[0][-4:] == int_(-5)),
    "operation 14 on None": ("3.8.0 sends an empty result behind the -5 header of a multi it stumbled over",
                             lambda apache, ours: ours[0] == apache[0][:8] and ours[1:] == apache[1:]),
}


def excuse(name, apache, ours):
    """Why this difference is none, or None."""
    for prefix, (reason, applies) in BAD_INPUT.items():
        if name.startswith(prefix) and applies(apache, ours):
            return reason
    return None
