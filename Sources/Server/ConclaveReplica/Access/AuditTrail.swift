import ConclaveCore
import ConclaveStorage
import ConclaveWire

/// Remembers who has asked for each write until its outcome is known, also if the client has gone by then.
struct AuditTrail: Sendable {
    private struct Asked: Sendable {
        let session: SessionID
        let identities: [Identity]
        /// The decoded write; `nil` if it gets no audit line.
        let request: ClientRequest?
    }

    /// The writes in flight, in order for each connection. They are matched by position, because clients choose their
    /// own xids.
    private var asked: [ConnectionID: RingBuffer<Asked>] = [:]
    private var entries: [AuditEntry] = []

    mutating func append(_ entry: AuditEntry) { entries.append(entry) }

    mutating func takeEntries(into taken: inout [AuditEntry]) { entries.move(to: &taken) }

    mutating func began(_ request: ClientRequest?, on connection: ClientConnection) {
        let write = Asked(
            session: connection.session ?? .none, identities: connection.credentials.identities, request: request)
        asked[connection.id, default: RingBuffer()].append(write)
    }

    /// Records the outcome of a connection's oldest write, which has just been applied.
    mutating func ended(on id: ConnectionID, with change: Change) {
        guard let write = asked[id]?.popFirst() else { return }
        if asked[id]?.isEmpty == true { asked[id] = nil }
        guard case .multi(let changes) = change, case .multi(let requests) = write.request else {
            return add(write.request, of: write, change, change.isError ? .failure : .success)
        }
        guard !changes.contains(where: \.isError) else { return add(write.request, of: write, nil, .failure) }
        for (request, part) in zip(requests, changes) { add(request, of: write, part, .success) }
    }

    /// A write has been refused without a transaction.
    mutating func refused(_ request: ClientRequest, on connection: ClientConnection) {
        let write = Asked(
            session: connection.session ?? .none, identities: connection.credentials.identities, request: request)
        add(request, of: write, nil, .failure)
    }

    /// Records all writes in flight with an unknown outcome. The leader is lost, and the next one may or may not commit
    /// them.
    mutating func abandon() {
        for (_, writes) in asked.sorted(by: { $0.key < $1.key }) {
            for write in writes {
                var requests = [write.request]
                if case .multi(let parts) = write.request { requests = parts }
                for request in requests { add(request, of: write, nil, .invoked) }
            }
        }
        asked = [:]
    }

    mutating func removed(ephemerals: [NodePath], of session: SessionID) {
        for path in ephemerals {
            var entry = AuditEntry("ephemeralZNodeDeletionOnSessionCloseOrExpire", .success)
            (entry.session, entry.path) = (session, path)
            entries.append(entry)
        }
    }

    private mutating func add(
        _ request: ClientRequest?, of write: Asked, _ change: Change?, _ outcome: AuditEntry.Outcome
    ) {
        var entry: AuditEntry
        switch request {
        case .create(let create):
            entry = AuditEntry("create", outcome)
            (entry.path, entry.flags) = (create.path, create.flags)
            if case .create(let made) = change { entry.path = made.path }
        case .delete(let path, _):
            entry = AuditEntry("delete", outcome)
            entry.path = path
        case .setData(let path, _, _):
            entry = AuditEntry("setData", outcome)
            entry.path = path
        case .setACL(let path, let acl, _):
            entry = AuditEntry("setAcl", outcome)
            (entry.path, entry.acl) = (path, acl)
        case .multi: entry = AuditEntry("multiOperation", outcome)
        case .reconfig:
            entry = AuditEntry("reconfig", outcome)
            entry.path = "/zookeeper/config"
        default: return
        }
        (entry.session, entry.identities) = (write.session, write.identities)
        entries.append(entry)
    }
}
