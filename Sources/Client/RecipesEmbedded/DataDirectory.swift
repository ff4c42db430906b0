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

    /// Creates and examines the directory on a thread of its own, so that the wait for a stalled disk can be cancelled.
    static func prepare(for plan: ReplicaPlan) async throws -> DataDirectory {
        let result = OneShot<Result<DataDirectory, any Error>>()
        _ = try ThreadHandle(name: "conclave-start") { result.fire(Result { try DataDirectory(plan) }) }
        return try await result.wait().get()
    }

    private init(_ plan: ReplicaPlan) throws(ZooKeeperError) {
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
            // The first call finds a live replica, and the second finds content that the client would refuse.
            try LockedFile(path).close()
            try SessionFile(path, servers: plan.connectString).release()
            sessionFile = path
        } catch LockedFile.Failure.inUse {
            throw ZooKeeperError(
                .storageFailure, path: plan.dataDirectory,
                message: "another replica is using this data directory; give each replica its own")
        } catch {
            warning =
                "cannot use \(path) (\(error)); after a crash, this replica's locks stay until its session expires"
        }
    }
}
