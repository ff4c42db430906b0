public import ConclaveClient
public import ConclaveCore
import RecipeLayouts
import Synchronization

/// One value of configuration, kept in one node: published with an expected revision, followed as a sequence.
///
/// ```swift
/// let limits = SharedConfiguration<Limits>(client, at: "/config/limits")
/// for try await revision in limits.updates { apply(revision.value) }
/// ```
///
/// It keeps state, ``lastKnownGood`` and its backup file: make one for a path and keep it.
///
/// - **Guarantee**: a revision is published whole or not at all; of two publishers that expect the same revision one
///   succeeds. Subscribers see revisions in order, the newest at the latest one round trip after the notification;
///   older ones that they were too slow for are skipped and counted.
/// - **Layout**: the value is the node's data; its version is the revision. Where a history is kept, `<path>/history`
///   has a node for each revision, named after its version in ten digits; `<path>/applied` has one for each subscriber
///   that acknowledges. A node that has had children gets the child `_pin`, so that it cannot be removed as a container.
/// - **Cancellation**: an update sequence ends. A cancelled publish has an unknown outcome.
/// - **Session loss**: update sequences throw `sessionExpired`, or go on with the next session of an `EnsembleClient`.
///   ``lastKnownGood`` stays.
/// - **Cost**: see `docs/SharedConfiguration.md`.
/// - **Source**: ZooKeeper's watches; the version arithmetic is that of its `Stat`.
public final class SharedConfiguration<Value: ConfigurationValue>: Sendable {
    /// What must be there for a publication to succeed.
    public enum Expectation: Hashable, Sendable {
        /// Anything, or nothing.
        case anything
        /// No node.
        case nothing
        /// The revision with this version.
        case version(Int32)
    }

    let sessions: any SessionSource
    let path: String
    let acl: [ACL]
    let options: ConfigurationOptions<Value>
    var client: ZooKeeperClient { sessions.session }
    /// With the session that has seen it; none for that of the backup file.
    private let known: Mutex<(revision: ConfigurationRevision<Value>, session: SessionID?)?>
    private let backup: ConfigurationBackup?

    /// A value at a path.
    ///
    /// - Parameters:
    ///   - client: the session that reads and publishes.
    ///   - path: the node; it need not exist yet.
    ///   - options: history, backup file and validation.
    ///   - acl: the access control list of the nodes that publishing creates.
    public init(
        _ client: any SessionSource, at path: String, options: ConfigurationOptions<Value> = .init(),
        acl: [ACL] = .clientDefault
    ) {
        sessions = client
        self.path = path
        self.acl = acl
        self.options = options
        backup = options.backupFile.map(ConfigurationBackup.init)
        known = Mutex(backup?.load().flatMap { saved in Self.revision(of: saved, options) }.map { ($0, nil) })
    }

    /// The newest valid revision that this object has read or published, also without a connection. Before the first
    /// one it is the revision in the backup file, if there is one.
    ///
    /// It stays when the node is deleted, or when its data is not a value of this type.
    public var lastKnownGood: ConfigurationRevision<Value>? { known.withLock { $0?.revision } }

    /// Why the backup file could not be read or written the last time, as text for people; `nil` if it could.
    public var backupProblem: String? { backup?.problem }

    /// Returns when the newest revision is in the backup file, or writing it has failed.
    public func waitUntilBackedUp() async { await backup?.waitUntilWritten() }

    /// Whether the server would tell of a newer revision now: `false` while there is no connection.
    ///
    /// What ``lastKnownGood`` says is up to date only while this is `true` and ``updates`` is being followed.
    public var isConnected: Bool {
        switch client.state {
        case .connected, .reconnected, .readOnly: true
        case .connecting, .suspended, .expired, .closed, .authenticationFailed: false
        }
    }

    /// Reads the current revision; `nil` if there is no node.
    ///
    /// - Throws: `ZooKeeperError` from the request; what the value's own initialiser throws if the data is not valid.
    /// - Cost: one request.
    public func current() async throws -> ConfigurationRevision<Value>? {
        try await current(consistency: .sequential)
    }

    /// As ``current()``. With `.latest` no revision is missed that was published before the call, by whoever.
    public func current(consistency: ReadConsistency) async throws -> ConfigurationRevision<Value>? {
        let (node, client) = try await sessions.ask { client throws(ZooKeeperError) in
            (try await client.dataIfPresent(at: path, consistency: consistency), client)
        }
        guard let node, !isVacant(node) else { return nil }
        let revision = try self.revision(of: node.bytes, stat: node.stat)
        learn(revision, from: client)
        return revision
    }

    /// Writes a new revision and notifies every subscriber.
    ///
    /// - Parameters:
    ///   - value: the new value.
    ///   - expectation: what must be there now; without it the newest publisher wins.
    /// - Throws: `ZooKeeperError` with code `badVersion` or `nodeExists` if something else was there, `noNode` if a
    ///   version was expected and there is no node; after `connectionLoss` the outcome is unknown. Also what the
    ///   value's conversion and the validation throw; then nothing is written.
    /// - Cost: see `docs/SharedConfiguration.md`; more if parents have to be created.
    @discardableResult
    public func publish(
        _ value: Value, expecting expectation: Expectation = .anything
    ) async throws -> ConfigurationRevision<Value> {
        try options.validation?(value)
        let bytes = try value.configurationBytes()
        let client = client
        let stat = try await write(bytes, expecting: expectation, client)
        let revision = ConfigurationRevision(
            value: value, version: stat.version, zxid: stat.mzxid, writtenMilliseconds: stat.mtime)
        learn(revision, from: client)
        return revision
    }

    /// Replaces the value by one that is made from it. Tries again whenever somebody else has written in between.
    ///
    /// - Parameter change: gets the current value, `nil` if there is no node; may run several times.
    /// - Throws: what `change` throws, what ``current()`` and ``publish(_:expecting:)`` throw. It does not try again
    ///   after a lost connection, because the change may have been made.
    /// - Cost: two requests for each attempt.
    @discardableResult
    public func update(
        _ change: @Sendable (Value?) throws -> Value
    ) async throws -> ConfigurationRevision<Value> {
        while true {
            let current = try await current()
            do {
                return try await publish(
                    try change(current?.value), expecting: current.map { .version($0.version) } ?? .nothing)
            } catch let error as ZooKeeperError
                where error.path == path
                && (error.code == .badVersion || error.code == .nodeExists || error.code == .noNode && current != nil)
            {
                // Somebody was faster, so somebody made progress; a cancelled task leaves at the next request.
            }
        }
    }

    // MARK: - Private

    private func write(
        _ bytes: [UInt8], expecting expectation: Expectation, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> Stat {
        for _ in 0..<RecipeLimits.attempts.value {
            do throws(ZooKeeperError) {
                return try await writeNode(bytes, expecting: expectation, client)
            } catch {
                guard expectation == .nothing, error.code == .nodeExists, error.path == path else { throw error }
                guard let found = try await lookAfterRefusal(client, error) else { continue }
                guard isVacant(found) else { throw error }
                do throws(ZooKeeperError) {
                    try await LastingNode(client, at: path, acl: acl).keep(found.stat)
                    return try await writeNode(bytes, expecting: .version(found.stat.version), client)
                } catch let error where error.code == .badVersion || error.code == .noNode {
                    // Somebody has published, or the container has gone.
                }
            }
        }
        throw ZooKeeperError(.nodeExists, path: path, message: "the node was created and deleted repeatedly")
    }

    /// The node that was in the way; who may not read it gets the refusal.
    private func lookAfterRefusal(
        _ client: ZooKeeperClient, _ refusal: ZooKeeperError
    ) async throws(ZooKeeperError) -> NodeData? {
        do {
            return try await client.dataIfPresent(at: path)
        } catch {
            throw error.code == .noAuth ? refusal : error
        }
    }

    private func writeNode(
        _ bytes: [UInt8], expecting expectation: Expectation, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> Stat {
        if options.historyLimit > 0 { return try await writeWithHistory(bytes, expecting: expectation, client) }
        let node = LastingNode(client, at: path, acl: acl)
        return switch expectation {
        case .version(let version): try await node.write(bytes, version: version)
        case .nothing: try await node.create(bytes)
        case .anything: try await node.put(bytes)
        }
    }

    /// Whether the node stands for no value: it gives out ids, or is only the parent of others, such as a lock's. The latter
    /// cannot be told for a type that has a value of no bytes.
    func isVacant(_ node: NodeData) -> Bool {
        if node.bytes == RecipeMarks.sequentialIDs { return node.stat.version <= 1 && node.stat.cversion != 0 }
        // What throws has no such value.
        return node.stat.isOnlyParent && (try? value(of: []).configurationBytes()) != []
    }

    private func revision(of bytes: [UInt8], stat: Stat) throws -> ConfigurationRevision<Value> {
        ConfigurationRevision(
            value: try value(of: bytes), version: stat.version, zxid: stat.mzxid, writtenMilliseconds: stat.mtime)
    }

    /// The value that these bytes stand for; throws if they stand for none, or for one that is not valid.
    func value(of bytes: [UInt8]) throws -> Value {
        let value = try Value(configurationBytes: bytes)
        try options.validation?(value)
        return value
    }

    private static func revision(
        of saved: ConfigurationBackup.Content, _ options: ConfigurationOptions<Value>
    ) -> ConfigurationRevision<Value>? {
        let value: Value
        do {
            value = try Value(configurationBytes: saved.bytes)
            try options.validation?(value)
        } catch {
            // A value of an earlier program that is none for this one is as good as no value.
            return nil
        }
        return ConfigurationRevision(
            value: value, version: saved.version, zxid: saved.zxid, writtenMilliseconds: saved.writtenMilliseconds,
            isFromBackup: true)
    }

    /// Keeps a revision if it is newer than the one known.
    ///
    /// Zxids are compared only within a session: the ensemble may have been restored or set up anew. A session begins with a
    /// write, so it sees no less than those before it did, unless its server is read-only.
    func learn(_ revision: ConfigurationRevision<Value>, from client: ZooKeeperClient) {
        let (session, state) = (client.sessionID, client.state)
        let isNew = known.withLock { known in
            if let known, let earlier = known.session {
                let isComparable = earlier == session || state == .readOnly
                guard isComparable ? revision.zxid > known.revision.zxid : !state.isOver else { return false }
            }
            known = (revision, session)
            return true
        }
        // A value that was read or published has a form as bytes; without one there would be nothing to keep.
        guard isNew, let backup, let bytes = try? revision.value.configurationBytes() else { return }
        backup.save(
            .init(
                version: revision.version, zxid: revision.zxid, writtenMilliseconds: revision.writtenMilliseconds,
                bytes: bytes))
    }
}
