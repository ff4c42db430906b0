public import ConclaveClient
public import ConclaveCore
import Synchronization

/// A setting that follows its node by itself, and that a request handler reads without waiting.
///
/// ```swift
/// let limits = LiveConfiguration(ensemble, at: "/config/limits", default: Limits(rate: 100))
/// try await limits.ready(timeout: .seconds(2))
/// print(limits.value.rate)
/// for try await new in limits.values { print(new.rate) }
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
/// - **Cost**: one request for each revision, and one every 30 s. Reading takes a lock and sends no request.
public final class LiveConfiguration<Value: Sendable>: Sendable {
    /// A handle for the same node, with the same default and options, with which to publish or roll back.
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
    ///   - name: makes the setting a named replica, which can take part in a trial and answers each revision like
    ///     ``SharedConfiguration/follow(as:until:_:)``. If an answer cannot be stored, the setting warns and keeps
    ///     following. The name must be unique and have no slashes. A later replica with the same name takes it over.
    ///   - options: history, backup file and validation. If the node is missing, the backup file is renamed to
    ///     end in `.deleted`.
    ///   - acl: the access control list of the nodes that answering and publishing create. A trial's publisher must be
    ///     allowed to read them.
    /// - Cost: with a name, five requests more for each revision, and one more every 30 s.
    public convenience init(
        _ client: any SessionSource, at path: String, default fallback: Value, as name: String? = nil,
        options: ConfigurationOptions<Value> = .init(), acl: [ACL] = .clientDefault
    ) where Value: Codable {
        self.init(
            client, at: path, default: fallback, as: name, options: options, acl: acl, coding: .codableConfiguration)
    }

    /// Does the same for a type that is not `Codable`, and has its own conversions instead.
    @_disfavoredOverload
    public convenience init(
        _ client: any SessionSource, at path: String, default fallback: Value, as name: String? = nil,
        options: ConfigurationOptions<Value> = .init(), acl: [ACL] = .clientDefault
    ) where Value: ConfigurationValue {
        self.init(client, at: path, default: fallback, as: name, options: options, acl: acl, coding: .configuration)
    }

    private init(
        _ client: any SessionSource, at path: String, default fallback: Value, as name: String?,
        options: ConfigurationOptions<Value>, acl: [ACL], coding: ValueCoding<Value>
    ) {
        var coding = coding
        do {
            coding = try coding.withDefault(fallback)
        } catch {
            client.session.report(
                error, of: .configuration, at: path, "the default cannot be encoded, so it supplies no missing fields")
        }
        shared = SharedConfiguration(client, at: path, options: options, acl: acl, coding: coding)
        follower = LiveFollower(shared, default: fallback)
        storage = follower.value
        task = Task.detached(executorPreference: client.runtime.executor) { [follower] in await follower.run(as: name) }
    }

    deinit { task.cancel() }

    /// The newest valid value, or the default. A named setting has the candidate while it serves a trial.
    @inlinable
    public var value: Value { storage.current }

    /// A sequence that yields ``value``, and then each change of it, including the candidate of a trial and the return
    /// from that. A loop that falls behind skips to the newest value, and a revision with unchanged data is left out.
    ///
    /// The sequence ends when the iterating task is cancelled or the setting is closed, and throws when the session is
    /// over and no new session follows. It keeps the setting alive, and sends no request.
    public var values: some AsyncSequence<Value, ZooKeeperError> & Sendable {
        follower.progress.changes.compactMap { [self] in if case .status = $0 { nil } else { value } }
    }

    /// The revision that ``value`` comes from outside a trial, or `nil` while it is the default.
    ///
    /// ``SharedConfiguration/Revision/isFromBackup`` tells a revision in the backup file from one that a server has
    /// sent.
    public var revision: SharedConfiguration<Value>.Revision? { follower.revision }

    /// How up to date ``value`` is.
    public var status: CacheStatus { follower.progress.status }

    /// Waits until the node has been read for the first time, even if it is missing.
    ///
    /// If the call throws, ``value`` is still usable, and the setting keeps following as long as it has a session.
    ///
    /// - Throws: `badConfiguration` if the stored value is invalid and neither an earlier revision nor the backup file
    ///   can replace it; `deadlineExceeded`; `cancelled`; the error that prevents the read, such as `noAuth`.
    public func ready(timeout: Duration? = nil) async throws(ZooKeeperError) {
        try await follower.progress.waitUntilFilled(timeout: timeout)
        guard let reason = follower.refusalOfAll else { return }
        throw ZooKeeperError(.badConfiguration, path: shared.path, message: "the stored value is invalid: " + reason)
    }

    /// Changes the stored value, or the default if nothing is stored, and publishes the result. Fields that this type
    /// does not know are kept; see ``SharedConfiguration/update(_:)``. A field that the stored value lacks is written
    /// only if the change alters it. If nothing is stored, the whole value is written.
    ///
    /// ``value`` changes when the server's notification arrives, which may be just after this call has returned.
    @discardableResult
    public func update(_ change: @Sendable (inout Value) throws -> Void) async throws
        -> SharedConfiguration<Value>.Revision
    {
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
