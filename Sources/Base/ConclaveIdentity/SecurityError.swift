/// An error about a key, certificate, login or handshake. It never contains a secret.
package struct SecurityError: Error, Equatable, Sendable, CustomStringConvertible {
    /// The error message, as one sentence without a final full stop.
    package let description: String

    package init(_ description: String) { self.description = description }
}
