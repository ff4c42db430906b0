/// How new the answer to a read must be.
public enum ReadConsistency: Hashable, Sendable {
    /// What the connected server has. It includes all that this session has written or seen, and may lack what others have written.
    case sequential
    /// Everything that anybody had written or seen before the call: the read is linearizable.
    ///
    /// A sync travels in front of the read. At a follower that costs one round trip to the leader. Without a quorum the read
    /// fails. Apache's leader answers a sync without asking anybody, so there a leader that was replaced and has not noticed can
    /// give an old answer.
    case latest
}
