import ConclaveCore
import ConclaveSystem
import Synchronization

/// The file of ``ZooKeeperClient/Options/sessionFile``, locked: keeps the ticket of the present session, and ends the session
/// that a dead process has left in it.
///
/// A client keeps the lock for as long as it may use a session that it has recorded. So whoever gets the lock knows that nobody
/// uses the recorded session, if the record was written to this very file since the system started. No sync is needed for that.
package final class SessionFile: Sendable {
    private struct State {
        /// `nil` once it is released.
        var file: LockedFile?
        /// The last session of this client.
        var recorded = SessionID.none
        var ending: Task<Void, Never>?
    }

    /// The session of the client that had the file before and did not close.
    package let predecessor: SessionTicket?
    private let origin: [UInt8]
    private let state: Mutex<State>

    /// Locks and reads the file, and makes it if there is none.
    ///
    /// - Parameter boot: without it no record is believed.
    /// - Throws: `badArguments`, with the path and the reason.
    package init(_ path: String, servers: String, boot: [UInt8]? = LockedFile.bootID) throws(ZooKeeperError) {
        let file = try Self.lock(path)
        let content: [UInt8]
        do throws(SystemError) {
            content = try file.read(limitBytes: SessionRecord.limitBytes)
            if SessionRecord.mayReplace(content) { try file.makePrivate() }
        } catch {
            file.close()
            throw Self.problem(path, "cannot be used: \(error)")
        }
        guard SessionRecord.mayReplace(content) else {
            file.close()
            throw Self.problem(path, "has other content; name a new or empty file")
        }
        origin = SessionRecord.origin(boot: boot ?? [], device: file.device, inode: file.inode, servers: servers)
        let record = boot == nil || file.wasWritableByOthers ? nil : SessionRecord(content)
        predecessor = record?.origin == origin ? record?.ticket : nil
        state = Mutex(State(file: file))
    }

    deinit { release() }

    /// Begins to end the ``predecessor``, unless the client goes on with that session. Does not wait.
    func endPredecessor(through access: SessionAccess, resumed: SessionTicket?) {
        guard let predecessor, predecessor.session != resumed?.session else { return }
        state.withLock { $0.ending = Task.detached { await access.end(predecessor) } }
    }

    /// Writes the ticket, unless it is there already or there is no session yet.
    package func record(_ ticket: SessionTicket) {
        state.withLock { state in
            guard ticket.session != .none, ticket.session != state.recorded else { return }
            state.recorded = ticket.session
            // A full disk must not stop the client. Without a record its session ends by its timeout.
            try? state.file?.replace(with: SessionRecord(origin: origin, ticket: ticket).bytes)
        }
    }

    /// Empties the file and lets go of it, after the client's last session. A client that never had one leaves the predecessor to
    /// the next. May be called repeatedly.
    package func release() {
        state.withLock { state -> Task<Void, Never>? in
            // A ticket that stays is that of a session which is over.
            if state.recorded != .none { try? state.file?.replace(with: []) }
            state.file.take()?.close()
            return state.recorded == .none ? state.ending : nil
        }?.cancel()
    }

    private static func lock(_ path: String) throws(ZooKeeperError) -> LockedFile {
        do {
            return try LockedFile(path)
        } catch {
            switch error {
            case .inUse: throw problem(path, "is locked by a client that is still alive, in this process or another")
            case .notOwn: throw problem(path, "must be a regular file of this user, and no symbolic link")
            case .system(let error): throw problem(path, "cannot be used: \(error)")
            }
        }
    }

    private static func problem(_ path: String, _ text: String) -> ZooKeeperError {
        ZooKeeperError(.badArguments, message: "client options: the session file \(path) \(text)")
    }
}
