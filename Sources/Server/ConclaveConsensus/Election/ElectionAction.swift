import ConclaveCore
import ConclaveStorage

/// An action that ``ElectionMachine`` asks its caller to perform.
package enum ElectionAction: Equatable, Sendable {
    /// Send a vote to a server. If there is no connection, only the newest vote is kept until one is made.
    case send(ElectionNotification, to: ServerID)
    /// Try at once to reach every server that is not connected.
    case connectAll
    /// The election is over, and this server must take the given role. Later votes are answered with this result.
    case decided(leader: ServerID, state: PeerState)
    /// Store and use a newer configuration that another server has sent. The election already uses it.
    case adopt(EnsembleConfiguration)
    /// While this server leads, a voter is still looking for a leader. See
    /// ``EnsembleOptions/maximumWaitForEpochMilliseconds``.
    case lookingSeen(ServerID)
    /// The server that this one chose as its leader is voting for another server, or in another round. Start a new
    /// election unless the connection to that leader works.
    ///
    /// `isLate` means that the chosen leader is still looking long after the votes for it should have arrived. Either
    /// it does not receive those votes, or they are not enough for it.
    case leaderLooking(isLate: Bool)
    /// This server is empty although the ensemble has data, so it may have lost transactions that it had acknowledged.
    case foundHistory
    /// This server runs on files copied from another server. It now knows every other voter's last zxid, and may vote.
    case heardAllVoters
    /// Another server has a different history, with this cluster id or with none. Its votes are ignored.
    case otherHistory(ClusterID?, of: ServerID)
    /// A voter has a history that `conclave data recover` has begun, and this server does not have it.
    case recoveredHistory(of: ServerID)
    case log(ServerEvent)
}
