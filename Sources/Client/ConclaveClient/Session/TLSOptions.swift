public import ConclaveCore
import ConclaveIdentity
import ConclaveTLS

extension ZooKeeperClient {
    /// How a client encrypts its connections, whom it trusts, and who it is.
    ///
    /// ```swift
    /// let tls = ZooKeeperClient.TLS(trustFile: "ca.pem", certificateFile: "client-shop.pem")
    /// let client = try await ZooKeeperClient.connect(to: "zk1.example:2281", tls: tls)
    /// ```
    ///
    /// Files are PEM, PKCS12 or JKS, of at most 16 MiB. They are read when a client is made, and again if they have changed
    /// when a handshake fails. Needs OpenSSL 1.1.1 or 3 on the machine. A client with TLS never connects without it.
    public struct TLS: Sendable {
        /// The authorities that sign the servers' certificates. Default (`nil`): those of the system.
        public var trustFile: String?
        /// The client's certificate and those between it and the authority; its key too, unless ``keyFile`` has that.
        /// Its subject is the client's identity in the scheme `x509`. Default: none.
        public var certificateFile: String?
        /// The private key of the certificate.
        public var keyFile: String?
        /// Opens the file with the key.
        public var password: String?
        /// Opens a ``trustFile`` in PKCS12.
        public var trustPassword: String?
        /// Whether a server's certificate must be for the host in the connect string. Default yes. Its signature is always
        /// checked.
        public var verifiesHostName: Bool
        /// Whether TLS 1.2 will do where a server does not speak 1.3. Default yes.
        public var allowsTLS12: Bool
        /// Set by who makes one session after the other: a file that is gone for a moment must not stop that.
        var loaded: TLSSource?

        /// Each parameter is the property of the same name.
        public init(
            trustFile: String? = nil, certificateFile: String? = nil, keyFile: String? = nil, password: String? = nil,
            trustPassword: String? = nil, verifiesHostName: Bool = true, allowsTLS12: Bool = true
        ) {
            self.trustFile = trustFile
            self.certificateFile = certificateFile
            self.keyFile = keyFile
            self.password = password
            self.trustPassword = trustPassword
            self.verifiesHostName = verifiesHostName
            self.allowsTLS12 = allowsTLS12
        }

        /// Reads the files.
        package func load() throws(ZooKeeperError) -> TLSSource {
            if let loaded { return loaded }
            var settings = TLSSettings()
            settings.keyStore = (keyFile ?? certificateFile).map { StoreFile($0, password: password) }
            settings.certificateFile = certificateFile == settings.keyStore?.path ? nil : certificateFile
            settings.trustStore = trustFile.map { StoreFile($0, password: trustPassword) }
            (settings.verifiesHost, settings.uses) = (verifiesHostName, [.client])
            if !allowsTLS12 { settings.versions = .tls13 ... .tls13 }
            do { return try TLSSource(settings) } catch {
                throw ZooKeeperError(.badArguments, message: "client options: \(error)")
            }
        }
    }

    /// Connects with TLS and waits for the session: ``connect(to:options:)`` with ``Options/tls`` set.
    ///
    /// - Throws: also `badArguments` if a file cannot be used or there is no OpenSSL. If handshakes fail, `unreachable` has
    ///   the reason of the last one.
    public static func connect(
        to servers: String, tls: TLS, options: Options = Options()
    ) async throws(ZooKeeperError) -> ZooKeeperClient {
        var options = options
        options.tls = tls
        return try await connect(to: servers, options: options)
    }
}

extension ZooKeeperClient.TLS: CustomStringConvertible, CustomReflectable {
    /// The files; passwords stay secret.
    public var description: String {
        "TLS(trustFile: \(trustFile ?? "the system's"), certificateFile: \(certificateFile ?? "none"))"
    }

    /// Shows no more than the description.
    public var customMirror: Mirror { Mirror(self, children: ["description": description]) }
}
