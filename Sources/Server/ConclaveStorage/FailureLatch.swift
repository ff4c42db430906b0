import ConclaveCore

/// Remembers the first storage error. The state of the disk is unknown after an error, so no operation may follow it.
package struct FailureLatch {
    private var failure: StorageError?

    package init() {}

    /// Throws `.stopped` if an error has been recorded.
    package func check() throws(StorageError) {
        if let failure { throw StorageError(.stopped, "storage stopped after an error: \(failure)") }
    }

    /// Records `error` unless an earlier error is recorded, and returns `error`.
    package mutating func record(_ error: StorageError) -> StorageError {
        if failure == nil { failure = error }
        return error
    }
}
