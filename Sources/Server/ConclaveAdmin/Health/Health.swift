import ConclaveCore
import ConclaveReplica

/// The answers to liveness and readiness probes. They come from the server's loop, so a loop that hangs gives none.
struct Health {
    /// A single write to the disk that takes so long counts as stuck.
    static let stuckTicks: Int64 = 30
    /// How long a new server looks for a leader before it takes an absent voter for the reason.
    static let searchMilliseconds: Int64 = 2_000

    var role: ServingRole
    var tickMilliseconds: Int64
    var uptimeMilliseconds: Int64 = 0
    /// The age of the write that the disk is busy with.
    var writeMilliseconds: Int64 = 0
    var knowsLeader = false
    var isHealing = false
    var leaderServesClients = true
    /// Whether a voter with a higher id accepts no connection.
    var missesLaterVoter = false

    /// Why a restart might help; `nil` if it would not.
    var livenessFailure: String? {
        guard writeMilliseconds > Self.stuckTicks * tickMilliseconds else { return nil }
        return "a write to the disk has not returned for \(writeMilliseconds) ms"
    }

    /// Why clients should go elsewhere; `nil` if they are served.
    ///
    /// - Parameter isOrdered: later servers start only when this one is ready, so it must not wait for them.
    func readinessFailure(isOrdered: Bool) -> String? {
        if let livenessFailure { return livenessFailure }
        if role == .leader, !leaderServesClients, !isOrdered { return "the leader serves no clients (leaderServes)" }
        if role.hasQuorum { return nil }
        if knowsLeader { return "synchronizing with the ensemble" }
        if isOrdered, missesLaterVoter, uptimeMilliseconds >= Self.searchMilliseconds { return nil }
        return isHealing
            ? "waiting for its data from a leader" : role == .readOnly ? "no leader; read-only" : "no leader"
    }
}
