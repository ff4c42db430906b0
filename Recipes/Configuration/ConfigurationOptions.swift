/// The optional features of a ``SharedConfiguration``: history, a backup file and validation.
public struct ConfigurationOptions<Value: ConfigurationValue>: Sendable {
    /// How many revisions are kept for rollback, including the current one. The maximum is 10,000, and the default of 0
    /// keeps no history.
    ///
    /// All publishers of a path should use the same number. A publisher that keeps no history leaves gaps in the
    /// history that the others write.
    public var historyLimit: Int
    /// The file in which to store the newest valid revision; `nil` for none. ``SharedConfiguration/lastKnownGood``
    /// returns the stored revision until one has been read from a server.
    ///
    /// No other process and no other value may use the same file.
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
