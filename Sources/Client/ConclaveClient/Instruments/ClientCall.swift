import ConclaveCore

/// A request that a client is about to make; see ``ClientInstruments/began(_:)``.
public struct ClientCall: Hashable, Sendable {
    /// What is asked for, as in the messages of errors: `transaction of 3 operations`.
    private let attempted: String
    /// The path concerned, as the caller wrote it; of several the first one, `nil` if there is none.
    public let path: String?

    /// Makes a call.
    ///
    /// - Parameters:
    ///   - name: its first word is the call's ``name``.
    ///   - path: the path concerned.
    public init(_ name: String, path: String? = nil) {
        attempted = name
        self.path = path
    }

    /// The operation, one of few: `create`, `delete`, `exists`, `getData`, `setData`, `getChildren`, `transaction`, `read` …
    public var name: String { String(attempted.prefix { $0 != " " }) }
}

extension ClientCall: CustomStringConvertible {
    /// Operation and path on one line.
    public var description: String { (path.map { attempted + ": " + $0 } ?? attempted).visible() }
}
