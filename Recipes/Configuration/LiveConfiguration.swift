public import ConclaveClient
public import ConclaveCore
import Synchronization

/// A setting that follows its node by itself, and that a request handler reads without waiting.
///
/// ```swift
/// let limits = LiveConfiguration(ensemble, at: "/config/limits", default: Limits(rate: 100))
/// try await limits.ready(timeout: .seconds(2))
/// print(limits.value.rate)
/// ```
///
/// - **Default**: ``value`` is the default until something is published, and again after the node is deleted. A field
///   that the stored JSON lacks takes its value from the default, also in nested structs. Lists, the keys of
///   dictionaries and the cases of enums are taken as they are stored.
/// - **Slips**: a missing field beside a key that nothing reads, a repeated key and a deletion each cause a warning.
/// - **Invalid data**: a revision that fails decoding or validation is reported as a warning, and ``value`` stays.
/// - **Guarantee**: the value may be slightly old, but never goes back to an older revision. A change arrives within
///   one round trip of the server's notification. Revisions in between may be skipped.
/// - **Session loss**: ``value`` stays. With an `EnsembleClient`, the setting catches up on the next session.
/// - **Access control**: while the client may not read the node, ``value`` stays and the setting warns and retries. The
///   server sends no notification in that time, so noticing the refusal or a missed change can take 30 s.
/// - **Closing**: the setting stops following on ``close()``, or when its last reference is released.
/// - **Cost**: the same as a ``NodeCache``, and one read every 30 s. Reading takes a lock and sends no request.
public final class LiveConfiguration<Value: ConfigurationValue>: Sendable {
    /// A handle for the same node, with which to publish, roll back or subscribe.
    ///
    /// It completes stored values from the default, and uses the same validation and history. It has no backup file.
    public let shared: SharedConfiguration<Value>

    @usableFromInline let storage: LiveValue<Value>
    private let follower: LiveFollower<Value>
    private let task: Task<Void, Never>

    /// Loads the backup file if there is one, and starts following a node.
    ///
    /// - Parameters:
    ///   - client: the session that reads and publishes.
    ///   - path: the node; it need not exist.
    ///   - fallback: the value while nothing is published, and the source of missing fields. It is not validated.
    ///   - options: history, backup file and validation. If the node is missing, the backup file is renamed to
    ///     end in `.deleted`.
    ///   - acl: the access control list of the nodes that publishing creates.
    public convenience init(
        _ client: any SessionSource, at path: String, default fallback: Value,
        options: ConfigurationOptions<Value> = .init(), acl: [ACL] = .clientDefault
    ) {
        self.init(client, at: path, default: fallback, name: nil, options: options, acl: acl)
    }

    /// Starts following a node as a named replica, which answers each revision and can take part in a trial.
    ///
    /// The answers are those of ``SharedConfiguration/follow(as:_:)``. If one cannot be stored, the setting warns and
    /// keeps following. During a trial on this replica, ``value`` is the candidate, and ``revision`` the stored revision.
    ///
    /// - Parameters:
    ///   - client: the session that reads and publishes.
    ///   - path: the node; it need not exist.
    ///   - fallback: the value while nothing is published, and the source of missing fields. It is not validated.
    ///   - name: a unique name without slashes, such as the host's. A later replica with the same name takes it over.
    ///   - options: history, backup file and validation.
    ///   - acl: the access control list of the nodes that answering and publishing create. A trial's publisher must be
    ///     allowed to read them.
    /// - Cost: five requests more for each revision than without a name, and one more every 30 s.
    public convenience init(
        _ client: any SessionSource, at path: String, default fallback: Value, as name: String,
        options: ConfigurationOptions<Value> = .init(), acl: [ACL] = .clientDefault
    ) {
        self.init(client, at: path, default: fallback, name: name, options: options, acl: acl)
    }

    private init(
        _ client: any SessionSource, at path: String, default fallback: Value, name: String?,
        options: ConfigurationOptions<Value>, acl: [ACL]
    ) {
        var coding = ValueCoding<Value>.configuration
        do {
            coding = try .configuration(default: fallback)
        } catch {
            client.session.report(
                error, of: "configuration", at: path, "the default cannot be encoded, so it supplies no missing fields")
        }
        shared = SharedConfiguration(
            client, at: path, options: .init(historyLimit: options.historyLimit, validation: options.validation),
            acl: acl, coding: coding)
        let follower = LiveFollower(shared, default: fallback, backupFile: options.backupFile)
        self.follower = follower
        storage = follower.value
        task = Task.detached(executorPreference: client.runtime.executor) {
            if let name { await follower.run(as: name) } else { await follower.run() }
        }
    }

    deinit { task.cancel() }

    /// The newest valid value, or the default. A named setting has the candidate while it serves a trial.
    @inlinable
    public var value: Value { storage.current }

    /// The revision that ``value`` comes from, or `nil` while it is the default.
    ///
    /// ``ConfigurationRevision/isFromBackup`` tells a revision in the backup file from one that a server has sent.
    public var revision: ConfigurationRevision<Value>? { follower.revision }

    /// How up to date ``value`` is.
    public var status: CacheStatus { follower.progress.status }

    /// Waits until the node has been read for the first time, even if it is missing or invalid.
    ///
    /// If the call throws, ``value`` is still usable. After a timeout, a cancellation or `noAuth`, the setting keeps
    /// trying.
    ///
    /// - Throws: `deadlineExceeded`, `cancelled`, or the error that keeps the setting from following, such as `noAuth`.
    public func ready(timeout: Duration? = nil) async throws(ZooKeeperError) {
        try await follower.progress.waitUntilFilled(timeout: timeout)
    }

    /// Changes the stored value, or the default if nothing is stored, and publishes the result. Fields that this type
    /// does not know are kept; see ``SharedConfiguration/update(_:)``. A field that the stored value lacks is written
    /// only if the change alters it. If nothing is stored, the whole value is written.
    ///
    /// ``value`` changes when the server's notification arrives, which may be just after this call has returned.
    @discardableResult
    public func update(_ change: @Sendable (inout Value) throws -> Void) async throws -> ConfigurationRevision<Value> {
        let fallback = follower.fallback
        return try await shared.update(ifEmptied: revision?.value ?? fallback) { stored in
            var value = stored ?? fallback
            try change(&value)
            return value
        }
    }

    /// Stops following, and waits until the backup file is written. ``value`` stays readable.
    public func close() async {
        task.cancel()
        await task.value
    }
}
