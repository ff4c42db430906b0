import ConclaveClient
import ConclaveConsensus
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import ConclaveWire

/// What a replica finds in its data directory before it starts.
struct DataDirectory: Sendable {
    private static let sessionFileName = "conclave.session"

    /// Whether a member has been started in this directory before.
    let hasHostedMember: Bool
    /// Whether that member has ever led or followed.
    let hasJoinedEnsemble: Bool
    /// Whether the stored roster decides if this replica runs a server. The other members may still count on its vote,
    /// although the desired members no longer name it.
    let hasStoredMember: Bool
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

    /// Returns the configuration of the server that the stored roster calls for, or `nil` if the replica is a client.
    /// The file I/O runs on a thread of its own, and cannot be cancelled.
    static func configuration(for plan: ReplicaPlan, log: ReplicaLog) async throws(ZooKeeperError)
        -> ServerConfiguration?
    {
        let lacksData = try await onThread { StoredMemberList(inDataDirectory: plan.dataDirectory).isDataMoved }
        let servedList = lacksData && plan.desired != nil ? await readServedList(plan) : nil
        return try await onThread { () throws(ZooKeeperError) in
            try readConfiguration(for: plan, servedList: servedList, log: log)
        }
    }

    /// Returns the list of the servers that grant a session within the client's `connectTimeout`.
    private static func readServedList(_ plan: ReplicaPlan) async -> String? {
        var options = plan.client
        (options.sessionFile, options.resume, options.allowsReadOnly, options.instruments) = (nil, nil, false, .silent)
        // The replica's own client reports why the members cannot be reached.
        let client = try? await ZooKeeperClient.connect(to: plan.connectString, options: options)
        let list = try? await client?.data(at: "/zookeeper/config").bytes
        await client?.close()
        return list.map { String(decoding: $0, as: UTF8.self) }
    }

    private static func onThread<Value: Sendable>(_ work: @escaping @Sendable () throws(ZooKeeperError) -> Value)
        async throws(ZooKeeperError) -> Value
    {
        let result = OneShot<Result<Value, ZooKeeperError>>()
        do {
            _ = try ThreadHandle(name: "conclave-start") { result.fire(Result(catching: work)) }
        } catch {
            throw ZooKeeperError(.systemError, message: "cannot start a thread", underlying: error)
        }
        return try await result.outcome().get()
    }

    private static func readConfiguration(for plan: ReplicaPlan, servedList: String?, log: ReplicaLog)
        throws(ZooKeeperError)
        -> ServerConfiguration?
    {
        // A write beyond the limit on a file's size then returns an error, and does not end the process.
        Signals.blockInThisThread([.fileTooLarge])
        let stored = StoredMemberList(inDataDirectory: plan.dataDirectory)
        guard let desired = plan.desired else {
            try stored.checkNotMoved()
            return plan.server
        }
        let (found, setAsideIn) = try stored.start(
            desired, logDirectory: plan.logDirectory, createsDirectory: plan.server?.createsDirectories != false,
            servedList: servedList)
        if let setAsideIn {
            log.tell(ServerEvent(.warning, "this replica's server has left the ensemble; its data is in \(setAsideIn)"))
        }
        guard let (server, roster) = found else { return nil }
        let place = roster.list.isVoter(server.id) ? "of" : "without a vote beside"
        log.tell(
            ServerEvent(
                .info, "this replica is server \(server.id), \(server.entry), \(place) \(roster.list.entryText)"))
        return try plan.configuration(of: server, in: roster)
    }

    private init(_ plan: ReplicaPlan) throws {
        try Self.checkLocks(plan)
        let stored = StoredMemberList(inDataDirectory: plan.dataDirectory)
        hasHostedMember = stored.exists
        hasJoinedEnsemble = stored.hasJoinedEnsemble
        hasStoredMember = hasHostedMember && hasJoinedEnsemble && !stored.isDataMoved
        if let error = plan.unlistedError, !hasStoredMember { throw error }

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
        guard plan.server != nil || StoredMemberList(inDataDirectory: plan.dataDirectory).exists else { return }
        for directory in [plan.dataDirectory, plan.logDirectory] {
            do { _ = try DirectoryLock(directory) } catch { if case .inUse = error { throw InUse(path: directory) } }
        }
    }
}
