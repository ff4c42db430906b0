/// Why a key, a certificate, a login or a handshake cannot be used. Never contains a secret.
package struct SecurityError: Error, Equatable, Sendable, CustomStringConvertible {
    /// One sentence without a full stop.
    package let description: String

    package init(_ description: String) { self.description = description }
}
