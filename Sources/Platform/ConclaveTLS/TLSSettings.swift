import ConclaveCore
import ConclaveIdentity
import ConclaveSystem

/// What one side of TLS connections shows, trusts and demands.
package struct TLSSettings: Hashable, Sendable {
    /// With its number on the wire.
    package enum Version: Int, Comparable, Sendable {
        case tls12 = 0x0303
        case tls13 = 0x0304

        package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
    }

    /// Whether who accepts a connection asks for a certificate.
    package enum ClientAuthentication: String, Sendable { case none, want, need }

    /// The private key, and its certificates unless ``certificateFile`` has them; `nil` for a client without.
    package var keyStore: StoreFile?
    package var certificateFile: String?
    /// The authorities; `nil` for the system's, which only who dials may trust.
    package var trustStore: StoreFile?
    package var versions = Version.tls12...Version.tls13
    /// By their standard names; empty for those with forward secrecy and authenticated encryption.
    package var cipherSuites: [String] = []
    /// `nil` for a side that only dials.
    package var clientAuthentication: ClientAuthentication?
    /// Whether who dials demands a certificate for the host that it has dialled.
    package var verifiesHost = true
    /// Whether certificates are checked against the revocation lists in the trust store.
    package var checksRevocation = false
    /// What the names of the keys begin with, for messages.
    package var keyPrefix = "ssl."
    /// The sides of a connection on which the own certificate is shown.
    package var uses: [Certificate.Use] = []
    /// Between servers, where the others judge the own certificate as this side judges theirs: the hosts of which it has to
    /// name one, or none if they do not look.
    package var peersExpect: [String]?

    package init() {}

    var keyFiles: [String] { [keyStore?.path, keyStore?.passwordPath, certificateFile].compactMap { $0 } }
    var trustFiles: [String] { [trustStore?.path, trustStore?.passwordPath].compactMap { $0 } }

    /// The file with the own certificate, for messages.
    package var ownFile: String { certificateFile ?? keyStore?.path ?? "" }
}

/// A file with keys or certificates: PEM, PKCS12 or JKS.
package struct StoreFile: Hashable, Sendable {
    package let path: String
    private let password: String?
    /// A file with nothing but the password; it counts before the other one.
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
