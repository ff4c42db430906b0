/// A server's role in its ensemble, as reported in its votes.
package enum PeerState: Int32, Sendable {
    /// The server has no leader and is taking part in an election.
    case looking = 0
    /// The server replicates from a leader as a voting member.
    case following = 1
    case leading = 2
    /// The server replicates from a leader as a non-voting member.
    case observing = 3
}
