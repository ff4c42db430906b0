"""A service whose replicas embed their ensemble, with default settings and a secret.

Every replica has its own host name and network namespace, and holds a separate lock. Every 20 ms, the replica that leads
the service makes a guarded write, which takes effect only while that replica is still the leader. Another thread records
every 10 ms whether the leader's term is valid. Every case except `idle` and `lock-rates` fails if two terms overlap, a
token repeats or goes backwards, or a member lacks an acknowledged write of which the case has left a copy.
"""
