import ConclaveConsensus
import ConclaveCore
import ConclaveStorage

/// The state of the ensemble against which a leader validates reconfiguration requests.
///
/// Source: QuorumProtocol.md, section 11.
struct EnsembleView: Sendable {
    /// The committed configuration.
    var configuration: EnsembleConfiguration
    /// The newest known configuration, which differs from ``configuration`` during a reconfiguration.
    var lastSeen: EnsembleConfiguration
    /// Voters that are connected and up to date, this server among them.
    var synced: [ServerID]
    var standaloneEnabled: Bool

    func changed(by wish: Reconfiguration, at zxid: Zxid, needsClientPorts: Bool) throws(Refusal)
        -> EnsembleConfiguration
    {
        do throws(Reconfiguration.Refusal) {
            let changed = try wish.applied(
                to: configuration, lastSeen: lastSeen, at: zxid, standaloneEnabled: standaloneEnabled,
                needsClientPorts: needsClientPorts)
            try Reconfiguration.requireQuorum(of: changed) { synced.contains($0) }
            return changed
        } catch {
            throw Refusal(error.code)
        }
    }
}
