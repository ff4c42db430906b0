import ConclaveCore
import ConclaveIdentity
import ConclaveTLS

/// The raw values of the `ssl.…` or `ssl.quorum.…` keys. They are validated only if TLS is used, and then strictly, so
/// that a typo cannot disable a check.
struct TLSKeys: Sendable {
    struct Store: Sendable {
        var location: String?
        var password: String?
        var passwordPath: String?
        var type: String?

        var file: StoreFile? { location.map { StoreFile($0, password: password, passwordPath: passwordPath) } }
    }

    let prefix: String
    var keyStore = Store()
    var certificateFile: String?
    /// An optional key store for outgoing connections to other servers. `keyStore` is used if it is not set.
    var clientKeyStore = Store()
    var clientCertificateFile: String?
    var trustStore = Store()
    /// Apache 3.10's separate trust store for incoming connections, which is refused.
    var acceptingTrustStore: String?
    var highestProtocol: String?
    var enabledProtocols: String?
    var cipherSuites: String?
    var clientAuthentication: String?
    var hostVerification: String?
    var clientHostVerification: String?
    var revocationLists: String?
    var onlineStatus: String?
    var contextSupplier: String?
    var reloads = true

    private var isForQuorum: Bool { prefix != "ssl." }

    func settings() throws(KeyProblem) -> TLSSettings {
        try checkSupport()
        var settings = TLSSettings()
        settings.keyPrefix = prefix
        (settings.keyStore, settings.trustStore) = (keyStore.file, trustStore.file)
        (settings.certificateFile, settings.uses) = (certificateFile, [.server])
        guard let demand = TLSSettings.ClientAuthentication(rawValue: clientAuthentication?.lowercased() ?? "need")
        else { throw problem("clientAuth", "must be none, want or need") }
        guard settings.trustStore != nil || demand == .none && !isForQuorum else {
            let other = isForQuorum ? "" : "; or set ssl.clientAuth=none"
            throw problem("trustStore.location", "is missing: the CA certificates to trust\(other)")
        }
        settings.clientAuthentication = demand
        settings.versions = try versions()
        settings.cipherSuites = Self.list(cipherSuites)
        settings.verifiesHost = try flag(hostVerification, "hostnameVerification") ?? true
        settings.requiresCurrentLists = try flag(revocationLists, "crl") ?? false
        _ = try verifiesDialler()
        return settings
    }

    /// Returns the TLS settings for accepting other servers, and separate settings for connecting to them if
    /// `clientKeyStore` is set.
    ///
    /// - Parameter hosts: the hosts in this server's `server.N` line.
    func settings(ofServerAt hosts: [String]) throws(KeyProblem) -> (accepting: TLSSettings, dialling: TLSSettings?) {
        var accepting = try settings()
        let (hosts, isAsked) = (
            hosts.filter { !HostText.isWildcard($0) }, accepting.clientAuthentication != .some(.none)
        )
        accepting.hostsExpectedByPeers = accepting.verifiesHost ? hosts : []
        guard let key = clientKeyStore.file else {
            if isAsked { accepting.uses.append(.client) }
            return (accepting, nil)
        }
        var dialling = accepting
        (dialling.keyStore, dialling.certificateFile, dialling.uses) = (key, clientCertificateFile, [.client])
        dialling.hostsExpectedByPeers = try verifiesDialler() ? hosts : []
        return (accepting, dialling)
    }

    /// Returns whether the certificate of a connecting peer must match that peer's host.
    func verifiesDialler() throws(KeyProblem) -> Bool {
        let isWanted = try flag(clientHostVerification, "clientHostnameVerification") ?? isForQuorum
        return try flag(hostVerification, "hostnameVerification") != false && isWanted
    }

    /// Splits a list at commas and whitespace.
    static func list(_ text: String?) -> [String] {
        (text ?? "").split { $0 == "," || $0.isWhitespace }.map(String.init)
    }

    private func checkSupport() throws(KeyProblem) {
        guard contextSupplier == nil else { throw problem("context.supplier.class", "there is no Java to run it") }
        guard acceptingTrustStore == nil else {
            let advice = isForQuorum ? "put the CAs of both directions into" : "name the clients' CAs in"
            throw problem(
                "server.trustStore.location", "there is only one trust store; \(advice) \(prefix)trustStore.location")
        }
        guard try flag(onlineStatus, "ocsp") != true else {
            throw problem("ocsp", "no OCSP responder is asked; use \(prefix)crl=true with CRLs in the trust store")
        }
        if clientCertificateFile != nil, clientKeyStore.location == nil {
            throw KeyProblem(
                "conclave.\(prefix)clientCertificateFile", "needs conclave.\(prefix)clientKeyStore.location")
        }
        for (name, store) in [("keyStore", keyStore), ("trustStore", trustStore)] {
            guard let type = store.type, !["PEM", "PKCS12", "JKS"].contains(type.uppercased()) else { continue }
            throw problem(
                name + ".type", "must be PEM, PKCS12 or JKS; keytool -importkeystore -deststoretype PKCS12 converts")
        }
    }

    private func versions() throws(KeyProblem) -> ClosedRange<TLSSettings.Version> {
        let known: [String: TLSSettings.Version] = ["TLSv1.2": .tls12, "TLSv1.3": .tls13]
        guard enabledProtocols != nil else {
            guard let highestProtocol, highestProtocol != "TLS" else { return .tls12 ... .tls13 }
            guard let highest = known[highestProtocol] else { throw problem("protocol", "must be TLSv1.2 or TLSv1.3") }
            return .tls12...highest
        }
        // Versions older than TLS 1.2 may be listed but are ignored.
        let named = Self.list(enabledProtocols).compactMap { known[$0] }
        guard let lowest = named.min(), let highest = named.max() else {
            throw problem("enabledProtocols", "must name TLSv1.2 or TLSv1.3")
        }
        return lowest...highest
    }

    private func flag(_ text: String?, _ name: String) throws(KeyProblem) -> Bool? {
        guard let text else { return nil }
        guard let value = Bool(text.lowercased()) else { throw problem(name, "must be true or false") }
        return value
    }

    private func problem(_ name: String, _ sentence: String) -> KeyProblem { KeyProblem(prefix + name, sentence) }
}
