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
///   that acknowledges. A trial uses `<path>/_replicas` and `<path>/_trial`. If the value's node has had children, it
///   also gets the child `_pin`, which keeps the servers from deleting it as an empty container.
/// - **Cancellation**: an update sequence ends. A cancelled publish has an unknown outcome.
/// - **Session loss**: update sequences throw `sessionExpired`, or continue on the next session of an `EnsembleClient`.
///   ``lastKnownGood`` stays.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: ZooKeeper's watches, and the version numbers in its `Stat`.
public final class SharedConfiguration<Value: Sendable>: Sendable {
    /// The state that the node must be in for a publication to succeed.
    public enum Expectation: Hashable, Sendable {
        /// The node may hold any revision, or be missing.
        case anything
        /// The node must not exist, or must not hold a value yet.
        case nothing
        /// The node must hold the revision with this version.
        case version(Int32)

        /// Throws unless a value with this `Stat` meets the expectation.
        func require(of stat: Stat, at path: String) throws(ZooKeeperError) {
            guard self != .anything, self != .version(stat.version) else { return }
            throw ZooKeeperError(self == .nothing ? .nodeExists : .badVersion, path: path)
        }
    }

    /// A revision with the data of its node, which may have fields that the value lacks.
    typealias Valid = (revision: SharedConfiguration<Value>.Revision, bytes: [UInt8])

    let sessions: any SessionSource
    let path: String
    let acl: [ACL]
    let options: ConfigurationOptions<Value>
    let coding: ValueCoding<Value>
    /// The zxid of the last revision whose slips were reported, so that further reads of it stay silent.
    private let lastWarned = Atomic<Int64>(-1)
    var client: ZooKeeperClient { sessions.session }
    /// The last known good revision and the session that saw it. Without a session, any revision replaces it.
    private let known = Mutex<(valid: Valid, session: SessionID?)?>(nil)
    private let backup: ConfigurationBackup?
    /// Concurrent publications and updates take turns, because all but one would have to read and write again.
    private let publishing = FairMutex()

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
    ) where Value: Codable {
        self.init(client, at: path, options: options, acl: acl, coding: .codableConfiguration)
    }

    /// Does the same for a type that is not `Codable`, and has its own conversions instead.
    @_disfavoredOverload
    public convenience init(
        _ client: any SessionSource, at path: String, options: ConfigurationOptions<Value> = .init(),
        acl: [ACL] = .clientDefault
    ) where Value: ConfigurationValue {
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
        guard let saved = backup?.load() else { return }
        do {
            let revision = SharedConfiguration.Revision(
                value: try value(of: saved.bytes, version: saved.version, zxid: saved.zxid), version: saved.version,
                zxid: saved.zxid, writtenMilliseconds: saved.writtenMilliseconds, isFromBackup: true)
            known.withLock { $0 = ((revision, saved.bytes), nil) }
        } catch {
            report(error, "version \(saved.version) in the backup file is ignored")
        }
    }

    /// The newest valid revision that this object has read or published, available even without a connection. Initially
    /// it is the revision in the backup file, if there is one.
    ///
    /// It is kept when the node is deleted or holds invalid data. It follows other publishers only while a task
    /// iterates over ``updates``, whereas a ``LiveConfiguration`` follows them by itself.
    public var lastKnownGood: SharedConfiguration<Value>.Revision? { lastValid?.revision }
    var lastValid: Valid? { known.withLock { $0?.valid } }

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
    /// - Parameter consistency: with `.latest`, the result reflects every revision that was published before the call.
    /// - Throws: `ZooKeeperError` from the request, or the decoding or validation error if the data is invalid.
    /// - Cost: one request.
    public func current(consistency: ReadConsistency = .sequential) async throws -> SharedConfiguration<Value>.Revision?
    {
        try await read(consistency).map { try revision(of: $0.node, from: $0.client) }
    }

    /// Reads the node, and returns `nil` unless it holds a value.
    func read(_ order: ReadConsistency) async throws(ZooKeeperError) -> (node: NodeData, client: ZooKeeperClient)? {
        try await sessions.ask { client throws(ZooKeeperError) in
            let node = try await client.dataIfPresent(at: path, consistency: order)
            return node.flatMap { isVacant($0) ? nil : ($0, client) }
        }
    }

    /// Writes a new revision and notifies every subscriber.
    ///
    /// Stored JSON fields that this type does not know are kept, unless the client may not read the node. A field that
    /// is `nil` is written as `null`, so that no reader replaces it with its default.
    ///
    /// - Parameters:
    ///   - value: the new value.
    ///   - expectation: the state that the node must be in. By default the last publisher wins.
    /// - Throws: `ZooKeeperError` with code `badVersion` or `nodeExists` if the expectation is not met, or `noNode` if
    ///   a version was expected and there is no node. After `connectionLoss` the outcome is unknown. Nothing is written
    ///   if encoding or validation throws, or if unknown fields cannot be kept (``InvalidConfiguration``).
    /// - Cost: see `docs/reference/RecipeCosts.md`; more if parents have to be created.
    @discardableResult
    public func publish(
        _ value: Value, expecting expectation: Expectation = .anything
    ) async throws -> SharedConfiguration<Value>.Revision {
        try options.validation?(value)
        let whole = try coding.bytes(publishing: value, over: nil, in: path)
        // Texts, numbers and bytes have no fields, so they are written without reading the node.
        guard expectation != .nothing, let fields = coding.fields(of: value, as: whole) else {
            return try await publish(value, as: whole, expecting: expectation)
        }
        try await publishing.take(by: Deadline(after: nil, on: sessions.runtime), path: path)
        defer { publishing.pass() }
        let isBlind = expectation == .anything
        var backoff = ConflictBackoff(on: sessions.runtime)
        while true {
            var old: NodeData?
            do {
                old = try await read(isBlind ? .sequential : .latest)?.node
                backoff.willWrite(with: client)
                guard old != nil || isBlind else { break }
                if let old { try expectation.require(of: old.stat, at: path) }
                // Decoding takes long, and gives other writers time to win. It is needless if no field can be unknown.
                let isCovered = old.flatMap { JSONTree($0.bytes) }?.fieldPaths().isSubset(of: fields) ?? (old == nil)
                let bytes = isCovered ? whole : try coding.bytes(publishing: value, over: old?.bytes, in: path)
                if let new = try await replace(old, with: value, as: bytes, mayRetry: isBlind) { return new }
            } catch {
                // A client that may neither read nor create the node may still write it.
                guard old == nil, (error as? ZooKeeperError)?.code == .noAuth else { throw error }
                break
            }
            await backoff.conflicted()
        }
        return try await publish(value, as: whole, expecting: expectation)
    }

    /// Publishes bytes that were derived from `old`. Returns `nil` if another client has written since.
    private func replace(
        _ old: NodeData?, with value: Value, as bytes: [UInt8], mayRetry: Bool = true
    ) async throws(ZooKeeperError) -> SharedConfiguration<Value>.Revision? {
        do throws(ZooKeeperError) {
            return try await publish(
                value, as: bytes, expecting: old.map { .version($0.stat.version) } ?? .nothing,
                history: old?.stat.numChildren == 0 ? .absent : .possible)
        } catch {
            let isConflict = old == nil ? error.code == .nodeExists : error.code == .badVersion || error.code == .noNode
            guard mayRetry, isConflict, error.path == path else { throw error }
            return nil
        }
    }

    /// Publishes the given bytes, which decode to a value that has been validated.
    func publish(
        _ value: Value, as bytes: [UInt8], expecting expectation: Expectation, history: History = .possible
    ) async throws(ZooKeeperError) -> SharedConfiguration<Value>.Revision {
        let client = client
        let stat = try await write(bytes, expecting: expectation, history, client)
        let revision = SharedConfiguration.Revision(
            value: value, version: stat.version, zxid: stat.mzxid, writtenMilliseconds: stat.mtime)
        learn((revision, bytes), from: client)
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
    /// - Throws: any error from `change`, ``current(consistency:)`` or ``publish(_:expecting:)``. The call does not
    ///   retry after a lost connection, because the change may have been made.
    /// - Cost: for each attempt, the same as ``publish(_:expecting:)`` of a value with fields.
    @discardableResult
    public func update(
        _ change: @Sendable (Value?) throws -> Value
    ) async throws -> SharedConfiguration<Value>.Revision {
        try await update(ifEmptied: nil, change)
    }

    /// - Parameter ifEmptied: the value to change if the node's value has been overwritten with empty data.
    func update(
        ifEmptied: Value?, _ change: @Sendable (Value?) throws -> Value
    ) async throws -> SharedConfiguration<Value>.Revision {
        try await publishing.take(by: Deadline(after: nil, on: sessions.runtime), path: path)
        defer { publishing.pass() }
        var backoff = ConflictBackoff(on: sessions.runtime)
        while true {
            let found = try await read(.sequential)
            backoff.willWrite(with: client)
            let old = found.map { found in Result { try revision(of: found.node, from: found.client).value } }
            let new: (value: Value, bytes: [UInt8])
            // Empty data that does not decode counts as no value.
            if let node = found?.node, let old, !node.bytes.isEmpty || (try? old.get()) != nil {
                new = try edit(old.get(), storedAs: node.bytes, change)
            } else {
                let value = try change((found?.node.stat.version ?? 0) == 0 ? nil : ifEmptied)
                try options.validation?(value)
                new = (value, try coding.bytes(publishing: value, over: nil, in: path))
            }
            if let revision = try await replace(found?.node, with: new.value, as: new.bytes) { return revision }
            await backoff.conflicted()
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
        return (new, coding.forOtherDefaults(merged, of: new, replacing: old, encodedAs: known, storedAs: stored))
    }

    // MARK: - Private

    private func write(
        _ bytes: [UInt8], expecting expectation: Expectation, _ history: History, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> Stat {
        for _ in 0..<RecipeLimits.attempts.value {
            do throws(ZooKeeperError) {
                return try await writeNode(bytes, expecting: expectation, history, client)
            } catch let conflict {
                guard expectation == .nothing, conflict.code == .nodeExists, conflict.path == path else {
                    throw conflict
                }
                do throws(ZooKeeperError) {
                    let found: NodeData
                    // If this client may not read the node, the create's error stands.
                    do { found = try await client.data(at: path) } catch {
                        throw error.code == .noAuth ? conflict : error
                    }
                    guard isVacant(found) else { throw conflict }
                    try await LastingNode(client, at: path, acl: acl).keep(found.stat)
                    return try await writeNode(bytes, expecting: .version(found.stat.version), history, client)
                } catch let error where error.code == .badVersion || error.code == .noNode {
                    // Another client has published, or the server has removed the empty container, so start again.
                }
            }
        }
        throw ZooKeeperError(.nodeExists, path: path, message: "the node was created and deleted repeatedly")
    }

    private func writeNode(
        _ bytes: [UInt8], expecting expectation: Expectation, _ history: History, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> Stat {
        var (limit, omission) = (options.historyLimit, ZooKeeperError?.none)
        do throws(ZooKeeperError) {
            if limit == 0, expectation != .nothing { limit = try await storedLimit(of: history, client) }
            if limit > 0 { return try await writeWithHistory(bytes, expecting: expectation, limit, client) }
        } catch {
            // A history must not prevent a rollback, or a write whose author has not asked for one.
            let mayOmit =
                options.historyLimit == 0
                ? [.noAuth, .invalidACL, .badArguments, .quotaExceeded].contains(error.code)
                : history == .certain && error.code == .noAuth && error.path != path
            guard mayOmit else { throw error }
            omission = error
        }
        let node = LastingNode(client, at: path, acl: acl)
        let stat =
            switch expectation {
            case .version(let version): try await node.write(bytes, version: version)
            case .nothing: try await node.create(bytes)
            case .anything: try await node.put(bytes)
            }
        if let omission { report(omission, "version \(stat.version) cannot be added to the history") }
        return stat
    }

    /// Returns whether the node exists but holds no value, because it only issues sequential ids or is only the parent
    /// of other nodes. A mere parent cannot be recognised if empty data is a valid `Value`.
    func isVacant(_ node: NodeData) -> Bool {
        if node.bytes == RecipeMarks.sequentialIDs { return node.stat.version <= 1 && node.stat.cversion != 0 }
        return node.stat.isOnlyParent && isPlaceholder(node)
    }

    /// Returns whether the node was created empty and never written, as a parent is just before it gets its first
    /// child.
    func isPlaceholder(_ node: NodeData) -> Bool {
        // If decoding empty data throws, the type has no value that is encoded as empty data.
        node.stat.version == 0 && node.bytes.isEmpty && (try? coding.bytes(value(of: []))) != []
    }

    /// Reports an error that is not thrown, and says what happens instead.
    func report(_ error: any Error, _ consequence: @autoclosure () -> String) {
        client.report(error, of: .configuration, at: path, consequence())
    }

    /// Decodes and validates a node that `client` has read, and remembers the revision.
    func revision(
        of node: NodeData, from client: ZooKeeperClient,
        missed: SharedConfiguration<Value>.Revision.Missed = (0, 0, false)
    ) throws -> SharedConfiguration<Value>.Revision {
        let revision = SharedConfiguration.Revision(
            value: try value(of: node.bytes, version: node.stat.version, zxid: node.stat.mzxid),
            version: node.stat.version, zxid: node.stat.mzxid, writtenMilliseconds: node.stat.mtime, missed: missed)
        learn((revision, node.bytes), from: client)
        return revision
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

    /// Stores a revision as `lastKnownGood`, and in the backup file, if it is newer than the stored revision.
    ///
    /// Zxids are compared only within a session, because the ensemble may have been restored or rebuilt between
    /// sessions. Creating a session is a write, so a new session sees everything that earlier sessions saw, unless its
    /// server is read-only.
    private func learn(_ new: Valid, from client: ZooKeeperClient) {
        let (session, state, revision) = (client.sessionID, client.state, new.revision)
        known.withLock { known in
            if let known, let earlier = known.session {
                let isComparable = earlier == session || state == .readOnly
                guard isComparable ? revision.zxid > known.valid.revision.zxid : !state.isOver else { return }
            }
            known = (new, session)
            backup?.save(
                .init(
                    version: revision.version, zxid: revision.zxid, writtenMilliseconds: revision.writtenMilliseconds,
                    bytes: new.bytes))
        }
    }

    /// Renames the backup file because the node holds no value. The next revision that is read fills the file again.
    func setBackupAside(warns: Bool) {
        known.withLock { known in
            known?.session = nil
            backup?.setAside(warns: warns)
        }
    }
}
