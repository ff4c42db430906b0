import CConclaveSecurity
import ConclaveIdentity
import Synchronization

/// An OpenSSL context with the key, trust store and settings as they were when it was created. Connections on any
/// thread share it.
package final class TLSContext: Sendable {
    package let settings: TLSSettings
    package let trust: TrustStore
    let own: LocalKey?
    let library: OpenSSL
    let object: OpenSSLObject
    /// The configured cipher suites that this OpenSSL does not support.
    let unknownSuites: [String]
    /// The last TLS session with each server, kept for session resumption.
    private let sessions = Mutex<[String: OpenSSLObject]>([:])

    private static let sessionLimit = 256

    /// Reads the key store and trust store that the settings name. Blocks.
    package convenience init(_ settings: TLSSettings) throws(SecurityError) {
        let library = try OpenSSL.shared.get()
        let trust = try TrustStore(settings, library)
        try self.init(settings, Self.localKey(settings, library), trust, library)
    }

    init(_ settings: TLSSettings, _ own: LocalKey?, _ trust: TrustStore, _ library: OpenSSL) throws(SecurityError) {
        library.ERR_clear_error()
        guard let object = OpenSSLObject(library.SSL_CTX_new(library.TLS_method()), library.SSL_CTX_free) else {
            throw SecurityError("cannot set TLS up: \(library.takeReasons())")
        }
        (self.settings, self.own, self.trust, self.library, self.object) = (settings, own, trust, library, object)
        unknownSuites = try object.use { context throws(SecurityError) in
            let setup = ContextSetup(library: library, context: context, settings: settings)
            try setup.setRules()
            try setup.setTrust(trust)
            if let own { try setup.setKey(own) }
            return try setup.setCiphers()
        }
    }

    /// The certificate that this side presents, or `nil` for a client that has none.
    package var certificate: Certificate? { own?.certificate }

    static func localKey(_ settings: TLSSettings, _ library: OpenSSL) throws(SecurityError) -> LocalKey? {
        guard let file = settings.keyStore else { return nil }
        return try LocalKey(file, certificateFile: settings.certificateFile, for: settings.uses, library)
    }

    /// Removes and returns the cached session. Each session is tried only once, so a session that the server rejects
    /// cannot fail later connections.
    func takeSession(with server: String) -> OpenSSLObject? { sessions.withLock { $0.removeValue(forKey: server) } }

    func keep(_ session: OpenSSLObject, with server: String) {
        sessions.withLock { sessions in
            if sessions.count >= Self.sessionLimit { sessions = [:] }
            sessions[server] = session
        }
    }
}

/// Applies the settings to an OpenSSL context. The numeric constants are the values of macros in OpenSSL's headers.
private struct ContextSetup {
    private enum Control: Int32 {
        case mode = 33
        case sessionCache = 44
        case addToChain = 89
        case automaticGroups = 118
        case lowestVersion = 123
        case highestVersion = 124
    }

    let library: OpenSSL
    let context: OpaquePointer
    let settings: TLSSettings

    private func control(_ command: Control, _ number: Int, _ object: OpaquePointer? = nil) -> Int {
        library.SSL_CTX_ctrl(context, command.rawValue, number, object)
    }

    func setRules() throws(SecurityError) {
        let (noAutomaticChain, releaseIdleBuffers) = (8, 16)
        _ = control(.mode, noAutomaticChain | releaseIdleBuffers)
        let (noCompression, serversOrder, noRenegotiation): (UInt64, UInt64, UInt64) = (1 << 17, 1 << 22, 1 << 30)
        _ = library.SSL_CTX_set_options(context, noCompression | serversOrder | noRenegotiation)
        // Let OpenSSL choose the Diffie-Hellman parameters that DHE cipher suites need.
        _ = control(.automaticGroups, 1)
        // Disable the session cache. Sessions are resumed with tickets, which cost the server no memory.
        _ = control(.sessionCache, 0)
        try library.check(library.SSL_CTX_set_num_tickets(context, 1), "cannot set tickets up")
        try library.check(library.SSL_CTX_set_session_id_context(context, "conclave", 8), "cannot set sessions up")
    }

    /// Sets the cipher suites and TLS versions, and returns the configured suites that OpenSSL does not support.
    func setCiphers() throws(SecurityError) -> [String] {
        var older = ["ECDHE+AESGCM", "ECDHE+CHACHA20"]
        var newer = ["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"]
        let key = settings.keyPrefix + "ciphersuites"
        if !settings.cipherSuites.isEmpty { (older, newer) = ([], []) }
        var unknown: [String] = []
        // Skip signalling values (`_SCSV`), which appear in Java's lists but are not real cipher suites.
        for suite in settings.cipherSuites where !suite.hasSuffix("_SCSV") {
            let name = String(library: library.OPENSSL_cipher_name(suite))
            // OpenSSL also knows the names of suites that it was built without, so try to set each TLS 1.2 suite.
            if name == "(NONE)" || suite.contains("_WITH_") && library.SSL_CTX_set_cipher_list(context, name) != 1 {
                library.ERR_clear_error()
                unknown.append(suite)
            } else if suite.contains("_WITH_") {
                older.append(name)
            } else {
                newer.append(name)
            }
        }
        if older.isEmpty, newer.isEmpty, let suite = unknown.first {
            throw SecurityError("\(key): OpenSSL does not know \(suite)")
        }
        // Disable a TLS version for which no cipher suite is configured.
        let lowest = older.isEmpty ? .tls13 : settings.versions.lowerBound
        let highest = newer.isEmpty ? .tls12 : settings.versions.upperBound
        guard lowest <= highest else { throw SecurityError("\(key) names no suite for the versions that are allowed") }
        try library.check(control(.lowestVersion, lowest.rawValue), "cannot set the lowest version")
        try library.check(control(.highestVersion, highest.rawValue), "cannot set the highest version")
        try library.check(library.SSL_CTX_set_ciphersuites(context, newer.joined(separator: ":")), key)
        guard !older.isEmpty else { return unknown }
        let list = older.joined(separator: ":") + ":!aNULL:!eNULL"
        try library.check(library.SSL_CTX_set_cipher_list(context, list), key)
        return unknown
    }

    func setTrust(_ trust: TrustStore) throws(SecurityError) {
        library.SSL_CTX_set_cert_verify_callback(context, RecordBuffers.verify, nil)
        guard settings.clientAuthentication == .want || settings.clientAuthentication == .need else { return }
        // Client authentication needs an explicit trust store, because anyone can get a certificate from the system's
        // public CAs.
        guard let file = settings.trustStore else {
            throw SecurityError("\(settings.keyPrefix)trustStore.location is missing")
        }
        // Sending the CAs' names helps a client to choose among its keys, but a long list does not fit into a
        // handshake.
        for certificate in trust.objects where trust.objects.count <= 64 {
            try library.check(certificate.use { library.SSL_CTX_add_client_CA(context, $0) }, file.path)
        }
    }

    func setKey(_ own: LocalKey) throws(SecurityError) {
        let path = settings.ownFile
        try library.check(own.chain[0].use { library.SSL_CTX_use_certificate(context, $0) }, path)
        try library.check(own.key.use { library.SSL_CTX_use_PrivateKey(context, $0) }, path)
        for certificate in own.chain.dropFirst() {
            try library.check(certificate.use { control(.addToChain, 1, $0) }, path)
        }
    }
}
