public import ConclaveCore
import ConclaveIdentity
import ConclaveTLS

extension ZooKeeperClient {
    /// A client's TLS settings: the certificate authorities that it trusts, and its own certificate.
    ///
    /// ```swift
    /// let tls = ZooKeeperClient.TLS(trustFile: "ca.pem", certificateFile: "client-shop.pem")
    /// let client = try await ZooKeeperClient.connect(to: "zk1.example:2281", tls: tls)
    /// ```
    ///
    /// Files may be in PEM, PKCS12 or JKS format, and up to 16 MiB in size. They are read when the client is created,
    /// and changed files are reloaded after a failed handshake. OpenSSL 1.1.1 or 3 must be installed. The client never
    /// falls back to plaintext.
    public struct TLS: Sendable {
        /// The file with the certificate authorities that sign the servers' certificates. The default, `nil`, uses the
        /// system's trust store.
        public var trustFile: String?
        /// The file with the client's certificate and any intermediate certificates. It also holds the private key,
        /// unless ``keyFile`` is set. The certificate's subject becomes the client's `x509` identity. By default the
        /// client has no certificate.
        public var certificateFile: String?
        /// The file with the certificate's private key.
        public var keyFile: String?
        /// The password of the file that holds the private key.
        public var password: String?
        /// The password of a ``trustFile`` in PKCS12 format.
        public var trustPassword: String?
        /// Whether the server's certificate must match the host in the connect string. The default is `true`. The
        /// certificate's signature is always checked.
        public var verifiesHostName: Bool
        /// Whether to accept TLS 1.2 from a server that does not support TLS 1.3. The default is `true`.
        public var allowsTLS12: Bool
        /// The already loaded files. ``EnsembleClient`` sets this, so that a briefly missing file cannot prevent it
        /// from opening its next session.
        var loaded: TLSSource?

        /// Creates TLS settings. Each parameter sets the property of the same name.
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

        /// Loads the certificates and the key, unless they are already loaded.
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

    /// Connects with TLS and waits for the session. This is ``connect(to:options:)`` with ``Options/tls`` set.
    ///
    /// Use this method if you need a single session. For a service, prefer `withEnsembleClient`, and set `tls` in its
    /// options.
    ///
    /// - Throws: the usual connection errors, and `badArguments` if a file is unusable or OpenSSL is missing. If
    ///   handshakes fail, the `unreachable` error contains the reason for the last failure.
    public static func connect(
        to servers: String, tls: TLS, options: Options = Options()
    ) async throws(ZooKeeperError) -> ZooKeeperClient {
        var options = options
        options.tls = tls
        return try await connect(to: servers, options: options)
    }
}

extension ZooKeeperClient.TLS: CustomStringConvertible, CustomReflectable {
    /// A description that names the files and omits the passwords.
    public var description: String {
        "TLS(trustFile: \(trustFile ?? "the system's"), certificateFile: \(certificateFile ?? "none"))"
    }

    /// A mirror that exposes only the description, so that `dump` does not reveal passwords.
    public var customMirror: Mirror { Mirror(self, children: ["description": description]) }
}
