/// Specifies how up to date the result of a read must be.
public enum ReadConsistency: Hashable, Sendable {
    /// Reads the connected server's state. The result includes everything that this session has written or seen, but
    /// may miss recent writes by other clients.
    case sequential
    /// Makes the read linearizable: the result includes everything that any client had written or seen before the call.
    ///
    /// The client sends a sync before the read, which costs a follower one round trip to the leader. Without a quorum
    /// the read fails. Apache ZooKeeper's leader answers a sync without consulting a quorum, so a deposed Apache leader
    /// can still return stale data.
    case latest
}
