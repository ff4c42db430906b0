import ConclaveCore
import ConclaveReplica

/// Decides the results of liveness and readiness probes. Probes are answered on the server's event loop, so they get no
/// response if the loop hangs.
struct Health {
    /// The number of ticks after which a single disk write counts as stuck.
    static let stuckTicks: Int64 = 30
    /// How long a newly started server looks for a leader before it assumes that the election is waiting for a voter
    /// that has not started.
    static let searchMilliseconds: Int64 = 2_000

    var role: ServingRole
    var tickMilliseconds: Int64
    var uptimeMilliseconds: Int64 = 0
    /// How long the current disk write has been running.
    var writeMilliseconds: Int64 = 0
    var knowsLeader = false
    var isHealing = false
    var leaderServesClients = true
    /// Whether a voter with a higher id accepts no connection.
    var missesLaterVoter = false

    /// The reason why the server should be restarted, or `nil` if it is live.
    var livenessFailure: String? {
        guard writeMilliseconds > Self.stuckTicks * tickMilliseconds else { return nil }
        return "a write to the disk has not returned for \(writeMilliseconds) ms"
    }

    /// Returns the reason why clients should use another server, or `nil` if this server is ready.
    ///
    /// - Parameter isOrdered: Whether servers with higher ids are started only after this one is ready. Readiness must
    ///   then not depend on those servers.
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
