import ConclaveCore
import ConclaveSystem
import Synchronization

/// The locked file named by ``ZooKeeperClient/Options/sessionFile``. It stores the current session's id and password,
/// so that a restarted process can close the session that its dead predecessor left behind.
///
/// A client holds the file lock for as long as it may use the recorded session. Acquiring the lock therefore proves
/// that the session is unused, provided that the record was written to this same file since the last boot. Records from
/// before a reboot are ignored, so no fsync is needed.
package final class SessionFile: Sendable {
    private struct State {
        /// The open file, or `nil` after ``release()``.
        var file: LockedFile?
        /// The id of the session that this client recorded most recently.
        var recorded = SessionID.none
        var keepsRecord = false
        var ending: Task<Void, Never>?
    }

    /// The session of the file's previous owner, if that client exited without closing it.
    package let predecessor: SessionTicket?
    private let path: String
    private let origin: [UInt8]
    private let state: Mutex<State>
    /// Writes and closes the file. A stalled disk must block neither the thread of all sessions nor a shutdown.
    private let writer: TimeLimitedWorker

    /// Locks and reads the file, creating it if necessary.
    ///
    /// - Parameter boot: the id of the current system boot. If it is `nil`, any existing record is ignored.
    /// - Throws: `badArguments`, with the path and the reason.
    package init(_ path: String, servers: String, boot: [UInt8]? = LockedFile.bootID) throws(ZooKeeperError) {
        let file = try Self.lock(path)
        let content: [UInt8]
        let writer: TimeLimitedWorker
        do throws(SystemError) {
            content = try file.read(limitBytes: SessionRecord.limitBytes)
            if SessionRecord.mayReplace(content) { try file.makePrivate() }
            writer = try TimeLimitedWorker(name: "session-file", limitMilliseconds: 1_000)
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
        self.writer = writer
        self.path = path
    }

    deinit { release() }

    /// Starts closing the ``predecessor`` session in the background, unless this client is resuming that session.
    func endPredecessor(through access: SessionAccess, resumed: SessionTicket?) {
        guard let predecessor, predecessor.session != resumed?.session else { return }
        // Without an event loop the client itself cannot start either, and it reports the reason.
        guard let runtime = try? AmbientRuntime.current().make() else { return }
        state.withLock {
            $0.ending = Task.detached(executorPreference: runtime.executor) {
                await access.end(predecessor, on: runtime)
            }
        }
    }

    /// Writes the ticket, unless it is there already or there is no session yet.
    ///
    /// - Parameter report: receives an event if the write fails, on the thread that writes.
    package func record(_ ticket: SessionTicket, report: @escaping @Sendable (RecipeEvent) -> Void = { _ in }) {
        state.withLock { state in
            guard ticket.session != .none, ticket.session != state.recorded else { return }
            state.recorded = ticket.session
            let bytes = SessionRecord(origin: origin, ticket: ticket).bytes
            guard let file = state.file else { return }
            writer.perform { [path] in
                do {
                    try file.replace(with: bytes)
                } catch {
                    // A full disk must not stop the client.
                    let reason =
                        "the session is not recorded, so after a crash its locks stay until it expires: \(error)"
                    report(RecipeEvent(.failed, of: .sessionFile, at: path, reason: reason))
                }
            }
        }
    }

    /// Makes ``release()`` leave the record for the next client, because this client could not end its session.
    func keepRecord() { state.withLock { $0.keepsRecord = true } }

    /// Empties and unlocks the file after the client's last session. If the client never had a session, the
    /// predecessor's record is kept for the next client. May be called repeatedly.
    package func release() {
        state.withLock { state -> Task<Void, Never>? in
            let hasSessionEnded = state.recorded != .none && !state.keepsRecord
            if let file = state.file.take() {
                writer.perform {
                    // A failure to empty the file is harmless, because the recorded session has already ended.
                    if hasSessionEnded { try? file.replace(with: []) }
                    file.close()
                }
            }
            return state.recorded == .none ? state.ending : nil
        }?.cancel()
    }

    private static func lock(_ path: String) throws(ZooKeeperError) -> LockedFile {
        do {
            return try LockedFile(path)
        } catch {
            switch error {
            case .inUse: throw problem(path, "is locked by a client that is still alive, in this process or another")
            case .notOwn: throw problem(path, "must be a regular file owned by this user, not a symbolic link")
            case .system(let error): throw problem(path, "cannot be used: \(error)")
            }
        }
    }

    private static func problem(_ path: String, _ text: String) -> ZooKeeperError {
        ZooKeeperError(.badArguments, message: "client options: the session file \(path) \(text)")
    }
}
