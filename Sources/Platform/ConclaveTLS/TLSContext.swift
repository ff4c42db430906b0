import CConclaveSecurity
import ConclaveIdentity
import Synchronization

/// Keys and rules as they were when their files were read. Shared by connections, on any thread.
package final class TLSContext: Sendable {
    package let settings: TLSSettings
    package let trust: TrustStore
    let own: OwnKey?
    let library: OpenSSL
    let object: Owned
    /// Names of cipher suites that the library does not have.
    let unknownSuites: [String]
    /// The last session with each server, for a cheaper handshake.
    private let sessions = Mutex<[String: Owned]>([:])

    private static let sessionLimit = 256

    /// Reads the files. Blocks.
    package convenience init(_ settings: TLSSettings) throws(SecurityError) {
        let library = try OpenSSL.shared.get()
        let trust = try TrustStore(settings, library)
        try self.init(settings, Self.ownKey(settings, library), trust, library)
    }

    init(_ settings: TLSSettings, _ own: OwnKey?, _ trust: TrustStore, _ library: OpenSSL) throws(SecurityError) {
        library.ERR_clear_error()
        guard let object = Owned(library.SSL_CTX_new(library.TLS_method()), library.SSL_CTX_free) else {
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

    /// Our own; `nil` for a client without one.
    package var certificate: Certificate? { own?.certificate }

    static func ownKey(_ settings: TLSSettings, _ library: OpenSSL) throws(SecurityError) -> OwnKey? {
        guard let file = settings.keyStore else { return nil }
        return try OwnKey(file, certificateFile: settings.certificateFile, for: settings.uses, library)
    }

    /// Each is tried once, so that one which the server refuses does no more harm.
    func takeSession(with server: String) -> Owned? { sessions.withLock { $0.removeValue(forKey: server) } }

    func keep(_ session: Owned, with server: String) {
        sessions.withLock { sessions in
            if sessions.count >= Self.sessionLimit { sessions = [:] }
            sessions[server] = session
        }
    }
}

/// Tells the library the settings. The numbers are macros of its headers.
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
        // Suites with DHE need parameters.
        _ = control(.automaticGroups, 1)
        // Sessions are resumed by tickets, which cost a server no memory.
        _ = control(.sessionCache, 0)
        try library.check(library.SSL_CTX_set_num_tickets(context, 1), "cannot set tickets up")
        try library.check(library.SSL_CTX_set_session_id_context(context, "conclave", 8), "cannot set sessions up")
    }

    /// - Returns: the suites that were left out.
    func setCiphers() throws(SecurityError) -> [String] {
        var older = ["ECDHE+AESGCM", "ECDHE+CHACHA20"]
        var newer = ["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"]
        let key = settings.keyPrefix + "ciphersuites"
        if !settings.cipherSuites.isEmpty { (older, newer) = ([], []) }
        var unknown: [String] = []
        // Java's lists end with a value that signals something, and is no suite.
        for suite in settings.cipherSuites where !suite.hasSuffix("_SCSV") {
            let name = String(library: library.OPENSSL_cipher_name(suite))
            // The library also has names for suites that it was built without.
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
        // A version for which no suite is named is not spoken.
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
        library.SSL_CTX_set_cert_verify_callback(context, RecordWindow.verify, nil)
        guard settings.clientAuthentication == .want || settings.clientAuthentication == .need else { return }
        // Anybody can get a certificate from one of the system's authorities.
        guard let file = settings.trustStore else {
            throw SecurityError("\(settings.keyPrefix)trustStore.location is missing")
        }
        // The names help a client to choose among its keys, but a long list does not fit into a handshake.
        for certificate in trust.objects where trust.objects.count <= 64 {
            try library.check(certificate.use { library.SSL_CTX_add_client_CA(context, $0) }, file.path)
        }
    }

    func setKey(_ own: OwnKey) throws(SecurityError) {
        let path = settings.ownFile
        try library.check(own.chain[0].use { library.SSL_CTX_use_certificate(context, $0) }, path)
        try library.check(own.key.use { library.SSL_CTX_use_PrivateKey(context, $0) }, path)
        for certificate in own.chain.dropFirst() {
            try library.check(certificate.use { control(.addToChain, 1, $0) }, path)
        }
    }
}
