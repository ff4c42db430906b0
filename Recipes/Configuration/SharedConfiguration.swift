public import ConclaveClient
public import ConclaveCore
import RecipeLayouts
import Synchronization

/// A configuration value stored in one node. Publishers can use compare-and-set, and subscribers receive the revisions
/// as a sequence.
///
/// ```swift
/// let limits = SharedConfiguration<Limits>(client, at: "/config/limits")
/// for try await revision in limits.updates { apply(revision.value) }
/// ```
///
/// The object holds ``lastKnownGood`` and owns the backup file, so create one for each path and reuse it.
///
/// - **Guarantee**: a revision is published atomically. If two publishers expect the same revision, only one succeeds.
///   Subscribers see revisions in order, and get the newest within one round trip of the notification. Revisions that a
///   slow subscriber misses are skipped and counted.
/// - **Layout**: the value is the node's data; its version is the revision. Where a history is kept, `<path>/history`
///   has a node for each revision, named after its version in ten digits; `<path>/applied` has one for each subscriber
///   that acknowledges. A trial uses `<path>/_replicas` and `<path>/_trial`. If the value's node has had children, it also gets the child `_pin`, which keeps the servers
///   from deleting it as an empty container.
/// - **Cancellation**: an update sequence ends. A cancelled publish has an unknown outcome.
/// - **Session loss**: update sequences throw `sessionExpired`, or continue on the next session of an `EnsembleClient`.
///   ``lastKnownGood`` stays.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: ZooKeeper's watches, and the version numbers in its `Stat`.
public final class SharedConfiguration<Value: ConfigurationValue>: Sendable {
    /// The state that the node must be in for a publication to succeed.
    public enum Expectation: Hashable, Sendable {
        /// The node may hold any revision, or be missing.
        case anything
        /// The node must not exist, or must not hold a value yet.
        case nothing
        /// The node must hold the revision with this version.
        case version(Int32)
    }

    let sessions: any SessionSource
    let path: String
    let acl: [ACL]
    let options: ConfigurationOptions<Value>
    let coding: ValueCoding<Value>
    /// The zxid of the last revision whose slips were reported, so that further reads of it stay silent.
    private let lastWarned = Atomic<Int64>(-1)
    var client: ZooKeeperClient { sessions.session }
    /// The last known good revision and the session that saw it. The session is `nil` for a revision from the backup
    /// file.
    private let known: Mutex<(revision: ConfigurationRevision<Value>, session: SessionID?)?>
    private let backup: ConfigurationBackup?

    /// Creates a handle for the value at a path, and loads the backup file if there is one.
    ///
    /// - Parameters:
    ///   - client: the session that reads and publishes.
    ///   - path: the node; it need not exist yet.
    ///   - options: history, backup file and validation.
    ///   - acl: the access control list of the nodes that publishing creates. A history gets that of its value.
    public convenience init(
        _ client: any SessionSource, at path: String, options: ConfigurationOptions<Value> = .init(),
        acl: [ACL] = .clientDefault
    ) {
        self.init(client, at: path, options: options, acl: acl, coding: .configuration)
    }

    init(
        _ client: any SessionSource, at path: String, options: ConfigurationOptions<Value>, acl: [ACL],
        coding: ValueCoding<Value>
    ) {
        sessions = client
        self.path = path
        self.acl = acl
        self.options = options
        self.coding = coding
        backup = options.backupFile.map { ConfigurationBackup(file: $0, of: path, client) }
        known = Mutex(nil)
        if let saved = backup.flatMap(revision(in:)) { known.withLock { $0 = (saved, nil) } }
    }

    /// The newest valid revision that this object has read or published, available even without a connection. Initially
    /// it is the revision in the backup file, if there is one.
    ///
    /// It is kept when the node is deleted or holds invalid data. It follows other publishers only while a task
    /// iterates over ``updates``, whereas a ``LiveConfiguration`` follows them by itself.
    public var lastKnownGood: ConfigurationRevision<Value>? { known.withLock { $0?.revision } }

    /// A human-readable reason why the last read or write of the backup file failed; `nil` if it succeeded.
    public var backupProblem: String? { backup?.problem }

    /// Returns when the newest revision is in the backup file, or writing it has failed.
    public func waitUntilBackedUp() async { await backup?.waitUntilWritten() }

    /// Whether the client is connected, so that the server can notify it of a newer revision.
    ///
    /// ``lastKnownGood`` is up to date only while this is `true` and a task iterates over ``updates``.
    public var isConnected: Bool {
        switch client.state {
        case .connected, .reconnected, .readOnly: true
        case .connecting, .suspended, .expired, .closed, .authenticationFailed: false
        }
    }

    /// Reads the current revision; `nil` if there is no node.
    ///
    /// - Throws: `ZooKeeperError` from the request, or the decoding or validation error if the data is invalid.
    /// - Cost: one request.
    public func current() async throws -> ConfigurationRevision<Value>? {
        try await current(consistency: .sequential)
    }

    /// Reads the current revision, like ``current()``. With `.latest`, the result reflects every revision that any
    /// client published before the call.
    public func current(consistency: ReadConsistency) async throws -> ConfigurationRevision<Value>? {
        try await read(consistency)?.revision.get()
    }

    private func read(
        _ consistency: ReadConsistency
    ) async throws -> (node: NodeData, revision: Result<ConfigurationRevision<Value>, any Error>)? {
        let (node, client) = try await sessions.ask { client throws(ZooKeeperError) in
            (try await client.dataIfPresent(at: path, consistency: consistency), client)
        }
        guard let node, !isVacant(node) else { return nil }
        let revision = Result { try self.revision(of: node.bytes, stat: node.stat) }
        if case .success(let valid) = revision { learn(valid, storedAs: node.bytes, from: client) }
        return (node, revision)
    }

    /// Writes a new revision and notifies every subscriber.
    ///
    /// The revision replaces the whole value, including fields that this type does not know. ``update(_:)`` keeps them.
    ///
    /// - Parameters:
    ///   - value: the new value.
    ///   - expectation: the state that the node must be in. By default the last publisher wins.
    /// - Throws: `ZooKeeperError` with code `badVersion` or `nodeExists` if the expectation is not met, or `noNode` if
    ///   a version was expected and there is no node. After `connectionLoss` the outcome is unknown. If encoding or
    ///   validation throws, nothing is written.
    /// - Cost: see `docs/reference/RecipeCosts.md`; more if parents have to be created.
    @discardableResult
    public func publish(
        _ value: Value, expecting expectation: Expectation = .anything
    ) async throws -> ConfigurationRevision<Value> {
        try options.validation?(value)
        return try await publish(value, as: coding.bytes(value), expecting: expectation)
    }

    /// Publishes the given bytes, which decode to a value that has been validated.
    func publish(
        _ value: Value, as bytes: [UInt8], expecting expectation: Expectation, records: Bool = true
    ) async throws(ZooKeeperError) -> ConfigurationRevision<Value> {
        let client = client
        let stat = try await write(bytes, expecting: expectation, records: records && options.historyLimit > 0, client)
        let revision = ConfigurationRevision(
            value: value, version: stat.version, zxid: stat.mzxid, writtenMilliseconds: stat.mtime)
        learn(revision, storedAs: bytes, from: client)
        return revision
    }

    /// Replaces the value with one derived from it. Retries whenever another client has written in between.
    ///
    /// Stored JSON fields that this type does not know stay at their key, unchanged values keep their spelling, and a
    /// cleared field is written as `null`. Comments are dropped. If a list has changed so that the unknown fields of
    /// its elements cannot be placed, the call throws ``InvalidConfiguration`` and writes nothing.
    ///
    /// - Parameter change: receives the current value, or `nil` if the node is missing or empty. It may run several
    ///   times.
    /// - Throws: any error from `change`, ``current()`` or ``publish(_:expecting:)``. The call does not retry after a
    ///   lost connection, because the change may have been made.
    /// - Cost: two requests for each attempt.
    @discardableResult
    public func update(
        _ change: @Sendable (Value?) throws -> Value
    ) async throws -> ConfigurationRevision<Value> {
        try await update(ifEmptied: nil, change)
    }

    /// - Parameter ifEmptied: the value to change if the node's value has been overwritten with empty data.
    func update(
        ifEmptied: Value?, _ change: @Sendable (Value?) throws -> Value
    ) async throws -> ConfigurationRevision<Value> {
        while true {
            let current = try await read(.sequential)
            do {
                guard let (node, revision) = current else { return try await publish(change(nil), expecting: .nothing) }
                if case .failure = revision, node.bytes.isEmpty {
                    let version = node.stat.version
                    return try await publish(change(version == 0 ? nil : ifEmptied), expecting: .version(version))
                }
                let (new, bytes) = try edit(revision.get().value, storedAs: node.bytes, change)
                return try await publish(new, as: bytes, expecting: .version(node.stat.version))
            } catch let error as ZooKeeperError
                where error.path == path
                && (error.code == .badVersion || error.code == .nodeExists || error.code == .noNode && current != nil)
            {
                // Another publisher has succeeded, so retrying cannot livelock. If the task is cancelled, the next
                // request ends the loop.
            }
        }
    }

    /// Applies a change to `old`, which `stored` decodes to, and returns the new value and the bytes to store.
    package func edit(_ old: Value, storedAs stored: [UInt8], _ change: (Value) throws -> Value) throws -> (
        value: Value, bytes: [UInt8]
    ) {
        // The old value is encoded first, because the change may alter an instance of a class in place.
        let known = try coding.bytes(old)
        let new = try change(old)
        try options.validation?(new)
        let merged = try coding.encode(new, replacing: known, storedAs: stored, in: path)
        return (new, coding.forOtherDefaults(merged, replacing: old, encodedAs: known, storedAs: stored))
    }

    // MARK: - Private

    private func write(
        _ bytes: [UInt8], expecting expectation: Expectation, records: Bool, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> Stat {
        for _ in 0..<RecipeLimits.attempts.value {
            do throws(ZooKeeperError) {
                return try await writeNode(bytes, expecting: expectation, records: records, client)
            } catch {
                guard expectation == .nothing, error.code == .nodeExists, error.path == path else { throw error }
                guard let found = try await readConflictingNode(client, error) else { continue }
                guard isVacant(found) else { throw error }
                do throws(ZooKeeperError) {
                    try await LastingNode(client, at: path, acl: acl).keep(found.stat)
                    return try await writeNode(bytes, expecting: .version(found.stat.version), records: records, client)
                } catch let error where error.code == .badVersion || error.code == .noNode {
                    // Another client has published, or the server has removed the empty container, so start again.
                }
            }
        }
        throw ZooKeeperError(.nodeExists, path: path, message: "the node was created and deleted repeatedly")
    }

    /// Reads the node that made a create fail. If this client may not read it, throws the create's original error.
    private func readConflictingNode(
        _ client: ZooKeeperClient, _ refusal: ZooKeeperError
    ) async throws(ZooKeeperError) -> NodeData? {
        do {
            return try await client.dataIfPresent(at: path)
        } catch {
            throw error.code == .noAuth ? refusal : error
        }
    }

    private func writeNode(
        _ bytes: [UInt8], expecting expectation: Expectation, records: Bool, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> Stat {
        if records { return try await writeWithHistory(bytes, expecting: expectation, client) }
        let node = LastingNode(client, at: path, acl: acl)
        return switch expectation {
        case .version(let version): try await node.write(bytes, version: version)
        case .nothing: try await node.create(bytes)
        case .anything: try await node.put(bytes)
        }
    }

    /// Returns whether the node exists but holds no value, because it only issues sequential ids or is only the parent
    /// of other nodes. A mere parent cannot be recognised if empty data is a valid `Value`.
    func isVacant(_ node: NodeData) -> Bool {
        if node.bytes == RecipeMarks.sequentialIDs { return node.stat.version <= 1 && node.stat.cversion != 0 }
        return node.stat.isOnlyParent && isPlaceholder(node)
    }

    /// Returns whether the node was created empty and never written, as a parent is just before it gets its first child.
    func isPlaceholder(_ node: NodeData) -> Bool {
        // If decoding empty data throws, the type has no value that is encoded as empty data.
        node.stat.version == 0 && node.bytes.isEmpty && (try? coding.bytes(value(of: []))) != []
    }

    /// Reports an error that is not thrown, and says what happens instead.
    func report(_ error: any Error, _ consequence: @autoclosure () -> String) {
        client.report(error, of: "configuration", at: path, consequence())
    }

    func revision(of bytes: [UInt8], stat: Stat) throws -> ConfigurationRevision<Value> {
        ConfigurationRevision(
            value: try value(of: bytes, version: stat.version, zxid: stat.mzxid), version: stat.version,
            zxid: stat.mzxid, writtenMilliseconds: stat.mtime)
    }

    /// Decodes and validates a value, and throws if either step fails.
    func value(of bytes: [UInt8]) throws -> Value {
        let value = try coding.decode(bytes, in: path)
        try options.validation?(value)
        return value
    }

    /// Decodes and validates a revision that is about to be used, and warns once about the slips in it.
    package func value(of bytes: [UInt8], version: Int32, zxid: Zxid) throws -> Value {
        let (value, slips) = try coding.decodeWithSlips(bytes, in: path)
        try options.validation?(value)
        if let slips, lastWarned.exchange(zxid.rawValue, ordering: .relaxed) != zxid.rawValue {
            report(InvalidConfiguration(slips), "version \(version) is used, but may have a mistake")
        }
        return value
    }

    /// Loads the revision in a backup file; returns `nil` if there is no valid one.
    func revision(in backup: ConfigurationBackup) -> ConfigurationRevision<Value>? {
        guard let saved = backup.load() else { return nil }
        let value: Value
        do {
            value = try self.value(of: saved.bytes, version: saved.version, zxid: saved.zxid)
        } catch {
            report(error, "version \(saved.version) in the backup file is ignored")
            return nil
        }
        return ConfigurationRevision(
            value: value, version: saved.version, zxid: saved.zxid, writtenMilliseconds: saved.writtenMilliseconds,
            isFromBackup: true)
    }

    /// Stores a revision as `lastKnownGood`, and in the backup file, if it is newer than the stored revision.
    ///
    /// Zxids are compared only within a session, because the ensemble may have been restored or rebuilt between
    /// sessions. Creating a session is a write, so a new session sees everything that earlier sessions saw, unless its
    /// server is read-only.
    func learn(_ revision: ConfigurationRevision<Value>, storedAs bytes: [UInt8], from client: ZooKeeperClient) {
        let (session, state) = (client.sessionID, client.state)
        let isNew = known.withLock { known in
            if let known, let earlier = known.session {
                let isComparable = earlier == session || state == .readOnly
                guard isComparable ? revision.zxid > known.revision.zxid : !state.isOver else { return false }
            }
            known = (revision, session)
            return true
        }
        if isNew { backup?.save(.init(revision, bytes: bytes)) }
    }
}
