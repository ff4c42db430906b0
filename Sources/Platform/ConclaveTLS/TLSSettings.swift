import ConclaveCore
import ConclaveIdentity
import ConclaveSystem

/// The TLS configuration of a client or server: its key, the CAs that it trusts, and what it requires of peers.
package struct TLSSettings: Hashable, Sendable {
    /// A TLS version. The raw value is its number on the wire.
    package enum Version: Int, Comparable, Sendable {
        case tls12 = 0x0303
        case tls13 = 0x0304

        package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
    }

    /// Whether a server ignores, requests or requires client certificates.
    package enum ClientAuthentication: String, Sendable { case none, want, need }

    /// The file with the private key and, unless ``certificateFile`` is set, its certificates. It is `nil` for a client
    /// without a certificate.
    package var keyStore: StoreFile?
    package var certificateFile: String?
    /// The file with the trusted CAs. `nil` means the system's CAs, which may be used only to verify servers.
    package var trustStore: StoreFile?
    package var versions = Version.tls12...Version.tls13
    /// The allowed cipher suites by their IANA names. If empty, suites with forward secrecy and authenticated
    /// encryption are used.
    package var cipherSuites: [String] = []
    /// The policy for client certificates, or `nil` if this side never accepts connections.
    package var clientAuthentication: ClientAuthentication?
    /// Whether a client requires the server's certificate to match the host that it connected to.
    package var verifiesHost = true
    /// Whether a certificate is refused if the trust store has no current revocation list of its CA. A certificate
    /// that a list names is refused in any case.
    package var requiresCurrentLists = false
    /// The prefix of the configuration keys for these settings, used in error messages.
    package var keyPrefix = "ssl."
    /// The roles, client or server, in which this side presents its certificate.
    package var uses: [Certificate.Use] = []
    /// Set only for connections between servers, which verify each other by the same rules. This server's certificate
    /// must name one of these hosts. The list is empty if the other servers do not verify host names.
    package var hostsExpectedByPeers: [String]?

    package init() {}

    var keyFiles: [String] { [keyStore?.path, keyStore?.passwordPath, certificateFile].compactMap { $0 } }
    var trustFiles: [String] { [trustStore?.path, trustStore?.passwordPath].compactMap { $0 } }

    /// The path of the file that holds this side's certificate, used in error messages.
    package var ownFile: String { certificateFile ?? keyStore?.path ?? "" }
}

/// A file with keys or certificates: PEM, PKCS12 or JKS.
package struct StoreFile: Hashable, Sendable {
    package let path: String
    private let password: String?
    /// A file that contains only the password. It takes precedence over `password`.
    package let passwordPath: String?

    package init(_ path: String, password: String? = nil, passwordPath: String? = nil) {
        self.path = path
        self.password = password
        self.passwordPath = passwordPath
    }

    func readPassword() throws(SecurityError) -> String? {
        guard let passwordPath else { return password }
        let text = String(decoding: try Self.read(passwordPath), as: UTF8.self)
        return text.last?.isNewline == true ? String(text.dropLast()) : text
    }

    /// Reads a file with keys, certificates or passwords. Blocks.
    package static func read(_ path: String) throws(SecurityError) -> [UInt8] {
        do { return try PrivateFile.read(path, limitBytes: Limits.keyFile.value) } catch {
            throw SecurityError(error.description)
        }
    }
}
