import ConclaveCore
import ConclaveReplica
import ConclaveTransport

/// Closes a client's session from the console. Only the super user may do this, because sessions have no ACL and any
/// caller can invent a digest identity.
struct SessionCloser {
    private static let timeoutMilliseconds: Int64 = 10_000

    let context: AdminContext
    let caller: AdminCaller
    let session: SessionID

    func perform(_ connection: HTTPConnection) throws(HTTPError) {
        guard caller.isSuper else {
            audit(.failure)
            throw HTTPError(caller.isSignedIn ? 403 : 401, "only the super user may end a session")
        }
        guard context.server.report(of: session) != nil else {
            throw HTTPError(404, "this server knows no such session; end a local session at its own server")
        }
        let write = context.host.beginClose(session, of: caller)
        let deadline = context.loop.now.advanced(byMilliseconds: Self.timeoutMilliseconds)
        context.repeating(everyMilliseconds: 2) {
            guard let code = context.host.endWrite(write, abandoning: context.loop.now >= deadline) else {
                return false
            }
            connection.respond(finish(code).response())
            return true
        }
    }

    private func finish(_ code: ZooKeeperError.Code) -> HTTPError {
        // The reply to the close is lost if the session's client reconnects to this server meanwhile, so also count it
        // as success if the session no longer exists.
        if code == .ok || context.server.role.hasQuorum && context.server.report(of: session) == nil {
            audit(.success)
            context.host.record(.logged(.info, "the super user at \(caller.address) has ended session \(session)"))
            return HTTPError(200, nil)
        }
        guard code == .unreachable else {
            audit(.invoked)
            return HTTPError(503, "the outcome is unknown; look at the session again")
        }
        audit(.failure)
        return HTTPError(503, "this server cannot take the session over; try again, or at another server")
    }

    private func audit(_ outcome: AuditEntry.Outcome) {
        context.host.record(.audited(caller.auditEntry("closeSession", outcome, session: session)))
    }
}
