public import ConclaveClient
public import ConclaveCore

/// A value that all clients of an ensemble see and change.
///
/// ```swift
/// let limit = SharedValue<Int32>(client, at: "/values/limit")         // Curator's SharedCount
/// try await limit.seed(8)
/// if let now = try await limit.get() { try await limit.compareAndSet(now.value * 2, expecting: now.version) }
/// for try await reading in limit.updates { resize(to: reading.value) }
/// ```
///
/// This is a simpler form of ``SharedConfiguration``. Its writes also keep the JSON fields that its type does not know,
/// and continue a history that the node has.
///
/// - **Guarantee**: writes are atomic. If two writers expect the same version, only one succeeds.
/// - **Layout**: the value is the node's data. `SharedValue<[UInt8]>` shares it with Curator's `SharedValue`,
///   `SharedValue<Int32>` with its `SharedCount` (4 bytes big-endian).
/// - **Lost connections**: writes throw, reads are retried, and ``updates`` waits. **Session loss**: all calls throw.
///   With an `EnsembleClient`, reads and ``updates`` instead continue on the next session.
/// - **Cancellation**: a write under way has an unknown outcome.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
public struct SharedValue<Value: Sendable>: Sendable {
    private let value: SharedConfiguration<Value>

    /// Creates a handle for the value at a path.
    ///
    /// - Parameters:
    ///   - client: the session that reads and writes.
    ///   - path: the node; it need not exist yet.
    ///   - acl: the access control list of new nodes.
    public init(_ client: any SessionSource, at path: String, acl: [ACL] = .clientDefault) where Value: Codable {
        value = SharedConfiguration(client, at: path, acl: acl)
    }

    /// Does the same for a type that is not `Codable`, and has its own conversions instead.
    @_disfavoredOverload
    public init(_ client: any SessionSource, at path: String, acl: [ACL] = .clientDefault)
    where Value: ConfigurationValue {
        value = SharedConfiguration(client, at: path, acl: acl)
    }

    /// The newest valid revision that this object has seen, available even without a connection; `nil` until it has
    /// seen one.
    public var lastKnown: SharedConfiguration<Value>.Revision? { value.lastKnownGood }

    /// Reads the value and its version; `nil` if there is no node.
    ///
    /// - Throws: `ZooKeeperError`, or the decoding error if the data is invalid.
    public func get() async throws -> SharedConfiguration<Value>.Revision? { try await value.current() }

    /// Stores an initial value, unless the node already holds a value.
    ///
    /// - Returns: whether this call stored the value.
    public func seed(_ initial: Value) async throws -> Bool {
        do {
            try await value.publish(initial, expecting: .nothing)
            return true
        } catch let error as ZooKeeperError where error.code == .nodeExists {
            return false
        }
    }

    /// Writes the value unconditionally. Among concurrent calls, the last write wins.
    @discardableResult
    public func set(_ new: Value) async throws -> SharedConfiguration<Value>.Revision { try await value.publish(new) }

    /// Writes the value if the node still has the expected version.
    ///
    /// - Returns: the new revision; `nil` if the version differed, in which case nothing has changed.
    /// - Throws: `noNode` if there is no node; after `connectionLoss` the outcome is unknown.
    @discardableResult
    public func compareAndSet(_ new: Value, expecting version: Int32) async throws -> SharedConfiguration<Value>
        .Revision?
    {
        do {
            return try await value.publish(new, expecting: .version(version))
        } catch let error as ZooKeeperError where error.code == .badVersion {
            return nil
        }
    }

    /// Replaces the value with one derived from it. Retries whenever another client has written in between; see
    /// ``SharedConfiguration/update(_:)``.
    @discardableResult
    public func update(_ change: @Sendable (Value?) throws -> Value) async throws -> SharedConfiguration<Value>.Revision
    {
        try await value.update(change)
    }

    /// A sequence that yields the current value, and then each newer value. A subscriber that falls behind skips to the
    /// newest, and learns how many values it missed. See ``SharedConfiguration/updates``.
    public var updates: some AsyncSequence<SharedConfiguration<Value>.Revision, ZooKeeperError> & Sendable {
        value.updates
    }
}
