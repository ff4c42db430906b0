import ConclaveConsensus
import ConclaveCore

/// Whether an ensemble survives the failure of one more server.
struct QuorumMargin: Equatable {
    /// The servers of which each is needed for a quorum, even if all those serve of which nothing is known.
    let critical: [ServerID]
    /// Whether the servers that are known to serve can spare any one of them.
    let isSafe: Bool

    init(_ configuration: EnsembleConfiguration, serving: Set<ServerID>, unknown: Set<ServerID>) {
        func needed(of servers: Set<ServerID>) -> [ServerID] {
            configuration.voters.filter { failed in
                servers.contains(failed) && !configuration.isQuorum { $0 != failed && servers.contains($0) }
            }
        }
        critical = needed(of: serving.union(unknown))
        isSafe = configuration.isQuorum(serving.contains) && needed(of: serving).isEmpty
    }
}
