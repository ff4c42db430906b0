import ConclaveClient
import ConclaveCore
import ConclaveServer
import ConclaveSystem

/// What a replica finds in its data directory before it starts.
struct DataDirectory: Sendable {
    private static let sessionFileName = "conclave.session"

    /// Whether a member has been started in this directory before.
    let hasHostedMember: Bool
    /// Whether that member has ever led or followed.
    let hasJoinedEnsemble: Bool
    /// The client's session file, or `nil` if the file cannot be used. A failed disk must not stop the client.
    private(set) var sessionFile: String?
    /// The message to log if the session file cannot be used.
    private(set) var warning: String?

    /// Another process holds a lock that this replica needs.
    private struct InUse: Error { let path: String }

    /// Waits until no other process uses the directory, and then creates and examines it. The file I/O runs on a thread
    /// of its own, so that the wait for a stalled disk can be cancelled.
    static func prepare(for plan: ReplicaPlan, waiting wait: inout PredecessorWait) async throws -> DataDirectory {
        while true {
            let result = OneShot<Result<DataDirectory, any Error>>()
            _ = try ThreadHandle(name: "conclave-start") { result.fire(Result { try DataDirectory(plan) }) }
            do {
                return try await result.wait().get()
            } catch let held as InUse {
                let text = "another process still uses this replica's files; stop it, or give each replica its own"
                try await wait.pause(for: ZooKeeperError(.storageFailure, path: held.path, message: text))
            }
        }
    }

    private init(_ plan: ReplicaPlan) throws {
        try Self.checkLocks(plan)
        let stored = StoredMemberList(inDataDirectory: plan.dataDirectory)
        hasHostedMember = stored.exists
        hasJoinedEnsemble = stored.hasJoinedEnsemble
        // The other members still count on this replica's vote, so a shorter list must not turn it into a client.
        if plan.server == nil, hasHostedMember, hasJoinedEnsemble, !stored.isDataMoved { throw stored.changeRefusal }

        sessionFile = plan.client.sessionFile
        guard sessionFile == nil else { return }
        let path = plan.dataDirectory + "/" + Self.sessionFileName
        do {
            var disk = FileDisk(createsPrivateFolders: true)
            if plan.server?.createsDirectories != false { try disk.createDirectory(plan.dataDirectory) }
            // This finds content that the client would refuse.
            try SessionFile(path, servers: plan.connectString).release()
            sessionFile = path
        } catch {
            warning =
                "cannot use \(path) (\(error)); after a crash, this replica's locks stay until its session expires"
        }
    }

    /// Throws if the session file or a directory of the server is locked. A process that stops releases its session
    /// file first and its directories last. Any other error is left to the client or the server, which reports it.
    private static func checkLocks(_ plan: ReplicaPlan) throws(InUse) {
        let sessionFile = plan.client.sessionFile ?? plan.dataDirectory + "/" + sessionFileName
        do { try LockedFile(sessionFile).close() } catch { if error == .inUse { throw InUse(path: sessionFile) } }
        guard let server = plan.server else { return }
        for directory in [server.dataDirectory, server.logDirectory] {
            do { _ = try DirectoryLock(directory) } catch { if case .inUse = error { throw InUse(path: directory) } }
        }
    }
}
