import ConclaveCore

/// A storage operation has failed or was refused.
///
/// The store that threw the error is unusable afterwards, because the state of the disk is no longer known. The message
/// tells the operator what was expected, what was found and, if possible, how to recover.
package struct StorageError: Error, Equatable, Sendable {
    package enum Code: Equatable, Sendable {
        /// The disk refused an operation.
        case disk
        /// The disk is full.
        case full
        /// Bytes that were once synced are not what was written.
        case corrupt
        /// The history has a hole: the next transaction present does not follow the last one.
        case gap
        /// A log, a snapshot or the end of the history has disappeared.
        case missing
        /// Logs without a snapshot to start from.
        case noSnapshot
        /// Files are in the wrong place, or do not match the configuration.
        case layout
        /// The epoch files contradict each other or the history.
        case epochs
        /// A format this release does not read.
        case unsupported
        /// The caller broke the rules, for instance appended transactions out of order.
        case misuse
        /// The store refuses all calls because of an earlier error.
        case stopped
    }

    package let code: Code
    /// The path of the file concerned.
    package let file: String?
    /// The byte offset of the problem in the file.
    package let offset: Int64?
    /// What was expected and what was found.
    package let finding: String
    /// How the operator can recover if no other server can restore the data.
    private let advice: String?
    /// The step that the advice names, if it concerns the operator's decisions or the place of the logs.
    package private(set) var remedy: Remedy?

    package var message: String { finding + (advice.map { ". " + $0 } ?? "") }
    package var withoutAdvice: StorageError { StorageError(code, file: file, offset: offset, finding) }

    package init(_ code: Code, file: String? = nil, offset: Int64? = nil, _ finding: String, advice: String? = nil) {
        self.code = code
        self.file = file
        self.offset = offset
        self.finding = finding
        self.advice = advice
    }

    /// Returns the same finding with a remedy for the server that has this history.
    package func advising(_ remedy: Remedy, for history: StoredHistory = StoredHistory()) -> StorageError {
        var error = StorageError(code, file: file, offset: offset, message, advice: remedy.text(for: history))
        error.remedy = remedy
        return error
    }

    init(_ error: DiskError) {
        self.init(error.reason == .full ? .full : .disk, file: error.path, error.message)
    }
}

extension StorageError: CustomStringConvertible {
    package var description: String {
        var place = file ?? ""
        if let offset { place += " at byte \(offset)" }
        return place.isEmpty ? message : place + ": " + message
    }
}
