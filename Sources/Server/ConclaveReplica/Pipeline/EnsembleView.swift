import ConclaveConsensus
import ConclaveCore

/// What a leader's preparer knows of the ensemble, to judge changes of it.
///
/// Source: QuorumProtocol.md, section 11.
struct EnsembleView: Sendable {
    /// In force.
    var configuration: EnsembleConfiguration
    /// The newest one known; another than ``configuration`` while a change is under way.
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
