import ConclaveConsensus
import ConclaveCore
import ConclaveStorage

/// Whether an ensemble survives the failure of one more server.
struct QuorumMargin: Equatable {
    /// The servers whose individual failure would break the quorum, even if all servers of unknown state are serving.
    let critical: [ServerID]
    /// Whether the servers known to be serving would still form a quorum after any one of them failed.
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
