"""How a connection ends: after a four-letter word, and after the client has closed its sending direction."""

import collections
import socket

from .ensemble import Ensemble
from .harness import expect_equal, word
from .jute import CREATE, create_, frame_, int_, open_session
from .traits import Trait

WORDS = 100_000
WRITES = 5_000


def check_words_once():
    with Ensemble("ccc") as ensemble:
        port = ensemble[ensemble.start()].port
        answers = collections.Counter(word(port, "ruok") for _ in range(WORDS))
    expect_equal(dict(answers), {"imok": WORDS}, "the leader's answers to ruok")
    return f"{WORDS:,} answers"


def check_half_close():
    with Ensemble("ccc") as ensemble:
        ensemble.start()
        for id_ in ensemble.ids:
            session = open_session(ensemble[id_].port)
            session.send(b"".join(frame_(int_(xid) + int_(CREATE) + create_(f"/{id_}-{xid}"))
                                  for xid in range(1, WRITES + 1)))
            session.socket.shutdown(socket.SHUT_WR)
            replies = [session.reply() for _ in range(WRITES)]
            expect_equal([reply.xid for reply in replies if not reply.error], list(range(1, WRITES + 1)),
                         f"the writes that server {id_} has confirmed")
            expect_equal(session.closed_by_server(), True, f"server {id_} closes the connection")
    return f"{WRITES:,} writes at each of three servers"


CHECKS = [
    ("half-close", "the writes of a client that closes its sending direction are performed and answered", check_half_close),
    ("words-once", "each of 100,000 ruok requests to the leader gets exactly one answer", check_words_once,
     Trait.SLOW | Trait.ALONE),
]
