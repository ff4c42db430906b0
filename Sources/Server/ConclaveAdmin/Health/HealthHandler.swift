import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSystem

/// Serves `/livez` and `/readyz` on the admin port and the metrics port, without authentication.
struct HealthHandler {
    let context: AdminContext

    /// Returns the response to a health probe, or `nil` if the request is for another path.
    func response(to request: HTTPRequest) throws(HTTPError) -> HTTPResponse? {
        let failure: String?
        switch request.path {
        case "/livez": failure = health.livenessFailure
        case "/readyz": failure = health.readinessFailure(isOrdered: false)
        case "/readyz/ordered": failure = health.readinessFailure(isOrdered: true)
        default: return nil
        }
        try request.require("GET")
        return .json(["serving": context.server.role.hasQuorum, "error": failure], status: failure == nil ? 200 : 503)
    }

    private var health: Health {
        let server = context.server
        let (ensemble, waits) = (server.ensemble, server.obstacles)
        return Health(
            role: server.role, tickMilliseconds: server.options.tickMilliseconds,
            uptimeMilliseconds: context.uptimeMilliseconds,
            writeMilliseconds: waits.writeSince.map { SystemClock.now().milliseconds(since: $0) } ?? 0,
            knowsLeader: ensemble?.leader != nil, isHealing: waits.isHealing,
            leaderServesClients: server.options.leaderServesClients,
            missesLaterVoter: ensemble.map { own in waits.absentVoters.contains { $0 > own.myID } } ?? false)
    }
}
