import ConclaveConsensus
import ConclaveCore
import ConclaveStorage

/// The actions that ``ReplicaMachine`` asks its driver to perform, in the order of these properties. A driver reuses
/// one value to avoid allocations.
package struct ReplicaOutput: Sendable {
    package var actions: [ReplicaAction] = []
    package var storage: [StorageRequest] = []
    package var clients: [ServerAction] = []
    /// Connections with new replies or events; see ``ReplicaMachine/flush(_:_:)``.
    package var flushable: [ConnectionID] = []
    /// The first of those connections to which a lock's release has been announced. That lock is idle until the
    /// announcement arrives, so the driver sends it ahead of everything else.
    package var urgent: ConnectionID?
    /// New entries for the audit log.
    package var audit: [AuditEntry] = []

    package init() {}

    package var isEmpty: Bool {
        actions.isEmpty && storage.isEmpty && clients.isEmpty && flushable.isEmpty && audit.isEmpty
    }

    package mutating func removeAll() {
        if !actions.isEmpty { actions.removeAll(keepingCapacity: true) }
        if !storage.isEmpty { storage.removeAll(keepingCapacity: true) }
        if !clients.isEmpty { clients.removeAll(keepingCapacity: true) }
        if !flushable.isEmpty { flushable.removeAll(keepingCapacity: true) }
        if !audit.isEmpty { audit = [] }
        urgent = nil
    }
}

extension Array {
    /// Moves all elements to the end of `other`. If `other` is empty the arrays are swapped, so that both buffers are
    /// reused.
    mutating func move(to other: inout [Element]) {
        guard !isEmpty else { return }
        if other.isEmpty { swap(&self, &other) } else { other += exchange(&self, with: []) }
    }
}

/// An action that concerns other servers, the configuration files or the log.
package enum ReplicaAction: Sendable {
    case link(LinkAction)
    /// Persist a configuration that is now in force.
    case adopt(EnsembleConfiguration)
    /// Persist a proposed configuration as pending. If it is the current configuration, the pending one has been
    /// abandoned.
    case announced(EnsembleConfiguration)
    /// Persist this roster of an embedded server, and start the replica anew from it. The machine has stopped.
    case restart(MemberRoster)
    /// Notify listeners that the server's role has changed.
    case roleChanged(ServingRole)
    case log(ServerEvent)
    /// Log an event that asks the operator for this remedy.
    case advise(Remedy, ServerEvent)
}

extension [ReplicaAction] {
    mutating func log(_ level: EventLevel, _ message: String, _ kind: ServerEvent.Kind = .other) {
        append(.log(ServerEvent(level, message, kind)))
    }
}

/// An action on client connections.
package enum ServerAction: Sendable, Equatable {
    /// Flush the connection's output, then close it.
    case close(ConnectionID, DropReason)
    case pauseReading(ConnectionID)
    case resumeReading(ConnectionID)
    /// A four-letter word came; answer with ``ConnectionEvent/answered(_:)``.
    case command(String, ConnectionID)
    /// A token for the Kerberos library; answer with ``ConnectionEvent/judged(_:)``.
    case judgeKerberos([UInt8], ConnectionID)
    case log(ServerEvent)
}

/// Why the server ends a connection.
package enum DropReason: Sendable, Equatable {
    case badFrame(String)
    case badRequest(String)
    case clientIsAhead(client: Zxid, server: Zxid)
    case sessionMoved(SessionID)
    case sessionEnded(SessionID)
    case unknownSession(SessionID)
    case authenticationFailed
    case noSessionInTime
    case noLoginInTime
    /// The client has yet to log in, and the session's timeout could not be restarted.
    case notExtended(SessionID)
    /// The client has closed its side of the connection, and its requests are answered.
    case clientFinished
    case unknownOperation(Int32)
    case commandAnswered
    case outputLimit(Int)
    case sessionLimit(Int)
    case tooManyConnect
    case late(milliseconds: Int64)
    case notServing
    /// This server leads, and its configuration leaves clients to the others.
    case leaderDoesNotServe
    case onlyReadOnly
    case judgedElsewhere(SessionID)
    /// The client came with a session whose creation had not reached this server.
    case timeoutUnknown(SessionID)
    /// The leader has made a local session global with a shorter timeout than its client was told.
    case timeoutLowered(SessionID, milliseconds: Int32)
}

extension DropReason: CustomStringConvertible {
    package var description: String {
        switch self {
        case .badFrame(let detail): "bad frame: " + detail
        case .badRequest(let detail): "bad request: " + detail
        case .clientIsAhead(let client, let server):
            "the client has seen \(client), this server only \(server): it must try another server"
        case .sessionMoved(let session): "session \(session) moved to another connection"
        case .sessionEnded(let session): "session \(session) ended"
        case .unknownSession(let session): "session \(session) is unknown, closing, or its password is wrong"
        case .authenticationFailed: "authentication failed"
        case .noSessionInTime: "no connect request in time"
        case .noLoginInTime: "the client did not log in within its session timeout"
        case .notExtended(let session):
            "session \(session) is ending, or no client has logged in to it for two session timeouts"
        case .clientFinished: "the client has closed the connection"
        case .unknownOperation(let code): "unknown operation \(code)"
        case .commandAnswered: "command answered"
        case .outputLimit(let limit): "slow client: more than \(limit) bytes of watch events are unread"
        case .sessionLimit(let limit): "the limit of \(limit) sessions is reached"
        case .tooManyConnect: "more clients connect than connection_throttle_tokens allows"
        case .late(let milliseconds):
            "a request has waited for \(milliseconds) ms, longer than its session timeout"
        case .notServing: "this server has no leader at the moment: try another one"
        case .leaderDoesNotServe: "this server leads and serves no clients (leaderServes=no): try another one"
        case .onlyReadOnly: "this server is read-only at the moment, and the client has not asked for that"
        case .judgedElsewhere(let session):
            "this server is read-only at the moment: only one with a leader can tell whether session \(session) lives"
        case .timeoutUnknown(let session):
            "this server did not know session \(session) and its timeout yet: the client must try again"
        case .timeoutLowered(let session, let milliseconds):
            "the leader lowered the timeout of session \(session) to \(milliseconds) ms: the client must reconnect"
        }
    }
}
