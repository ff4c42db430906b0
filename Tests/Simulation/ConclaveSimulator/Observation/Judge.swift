import ConclaveCore

/// Receives the observations of the processes, maintains the view of the cluster, and checks the invariants.
package struct Judge: Sendable {
    package internal(set) var view: ClusterView
    private var invariants = Invariants()

    /// - Parameter voters: bit n is set if server n votes.
    package init(servers: Int, voters: UInt64) { view = ClusterView(servers: servers, voters: voters) }

    /// - Parameters:
    ///   - process: the index of the reporting process; servers come first, then clients.
    ///   - until: for a `held` observation, the end of the hold window in true time.
    /// - Returns: the first invariant that the observation violates.
    package mutating func observe(
        _ observation: Observation, by process: Int, at time: Int64, until: Int64 = 0
    ) -> Violation? {
        if case .held(let session, _) = observation { view.holds[session] = (until, process) }
        let step = view.record(observation, by: process, at: time)
        return invariants.check(step, view)
    }

    /// Records that a server is down and no longer serves clients.
    package mutating func ended(server: Int) { view.crashed(server) }

    /// Records that a server's disk was damaged on purpose.
    package mutating func damaged(server: Int) { view.servers[server].isDamaged = true }

    /// A server has left the ensemble, so nobody may count on what it has stored or acknowledged.
    mutating func gaveUpData(server: Int) { view.servers[server].owed = HistoryTree.root }

    /// Records that a client is gone and no longer relies on any session.
    package mutating func ended(client: Int) { view.recordEnd(client: client) }
}
