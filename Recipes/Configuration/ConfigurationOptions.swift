/// The optional features of a ``SharedConfiguration``: history, a backup file and validation.
///
/// ```swift
/// let kept = SharedConfiguration<Limits>(
///     ensemble, at: "/config/limits",
///     options: .init(
///         historyLimit: 20, backupFile: "/var/lib/shop/limits.conf",
///         validation: {
///             if $0.rate < 0 { throw InvalidConfiguration("negative rate") }
///         }))
/// for revision in try await kept.history() {
///     print(revision.version, revision.value)
/// }
/// try await kept.rollBack(to: 41)  // a new revision with the old value
/// ```
public struct ConfigurationOptions<Value: Sendable>: Sendable {
    /// How many revisions are kept for rollback, including the current one. The maximum is 10,000. The default of 0
    /// begins no history, but continues an existing one with the last number that a publisher has given.
    ///
    /// A publisher also records the value that it replaces, if that is missing. The entries get the ACL of the value.
    public var historyLimit: Int
    /// The file in which to store the newest valid revision; `nil` for none. ``SharedConfiguration/lastKnownGood``
    /// returns the stored revision until one has been read from a server.
    ///
    /// No other value may use the same file. Two processes may share it, as they do during a restart. A new file is
    /// readable only by its owner, and an existing file keeps its mode.
    public var backupFile: String?
    /// A check that throws for an invalid value. Publishing such a value fails with that error, and readers treat it
    /// like data that cannot be decoded.
    public var validation: (@Sendable (Value) throws -> Void)?

    /// Creates options. By default all features are off.
    public init(
        historyLimit: Int = 0, backupFile: String? = nil, validation: (@Sendable (Value) throws -> Void)? = nil
    ) {
        self.historyLimit = min(max(0, historyLimit), RecipeLimits.history.value)
        self.backupFile = backupFile
        self.validation = validation
    }
}
