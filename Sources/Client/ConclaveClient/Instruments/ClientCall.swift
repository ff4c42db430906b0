import ConclaveCore

/// A request that a client is about to make; see ``ClientInstruments/began(_:)``.
public struct ClientCall: Hashable, Sendable {
    /// The operation as it appears in error messages, such as `transaction of 3 operations`.
    private let attempted: String
    /// The request's path as the caller wrote it. It is the first path if the request has several, and `nil` if it has
    /// none.
    public let path: String?

    /// Creates the description of a call.
    ///
    /// - Parameters:
    ///   - name: describes the operation. Its first word becomes the call's ``name``.
    ///   - path: the path that the call operates on.
    package init(_ name: String, path: String? = nil) {
        attempted = name
        self.path = path
    }

    /// The operation's name, from a small set such as `create`, `delete`, `exists`, `getData`, `setData`,
    /// `getChildren`, `transaction` and `read`.
    public var name: String { String(attempted.prefix { $0 != " " }) }
}

extension ClientCall: CustomStringConvertible {
    /// The operation and the path, on one line.
    public var description: String { (path.map { attempted + ": " + $0 } ?? attempted).visible() }
}
