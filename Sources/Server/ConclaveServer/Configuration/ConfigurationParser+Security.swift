import ConclaveAdmin
import ConclaveCore
import ConclaveIdentity
import ConclaveReplica
import ConclaveTree

/// Parses and validates the keys for TLS and SASL. ``ServerSecurity`` checks the files that they name when the server
/// starts.
extension ConfigurationParser {
    mutating func apply(_ special: SecuritySettings.Special, _ setting: Setting) throws(ZooKeeperError) {
        switch special {
        case .port:
            let port = try reader.number(setting, in: 0...65_535, unit: "a port, 0 picks a free one")
            configuration.security.securePort = port
        case .address: configuration.security.secureAddress = Self.host(setting.value)
        case .provider:
            switch setting.value.lowercased().replacing("org.apache.zookeeper.server.auth.", with: "") {
            case "saslauthenticationprovider": configuration.security.schemes.append(.sasl)
            case "x509authenticationprovider": configuration.security.schemes.append(.x509)
            case "digestauthenticationprovider", "ipauthenticationprovider": break
            default:
                let reason =
                    "the schemes are world, auth, digest, ip, x509 and sasl; no other scheme can authenticate a client"
                reader.warn(setting.origin, "\(setting.name) has no effect: \(reason)")
            }
        case .superSubject:
            configuration.security.superSubject = DistinguishedName.canonical(setting.value)
            guard configuration.security.superSubject == nil else { return }
            reader.warn(setting.origin, "\(setting.name) defines no super user: it must look like CN=NAME,O=NAME")
        case .identity:
            configuration.security.identityName = AlternativeName.Kind(rawValue: setting.value)
            guard ["subject", "uri", "dns", "email"].contains(setting.value) else {
                throw reader.bad(setting.entry, "must be subject, uri, dns or email")
            }
        case .superUser: if !setting.value.isEmpty { configuration.security.superUsers.append(setting.value) }
        case .openNodes:
            guard let rule = AccessOptions.OpenNodes(rawValue: setting.value) else {
                throw reader.bad(setting.entry, "must be allow, warn or refuse")
            }
            configuration.security.openNodes = rule
        case .wordsFrom:
            guard ["any", "loopback"].contains(setting.value) else {
                throw reader.bad(setting.entry, "must be any or loopback")
            }
            configuration.security.restrictsWordsToLoopback = setting.value == "loopback"
        }
    }

    mutating func finishSecurity() throws(ZooKeeperError) {
        do throws(KeyProblem) {
            try checkClientTLS()
            try checkEnforcement()
            try checkPeers()
        } catch {
            throw reader.error(at: origin(of: error.key), error.description)
        }
        warnOfUnusedCRLs()
    }

    private mutating func warnOfUnusedCRLs() {
        let (security, usesQuorumKeys) = (configuration.security, configuration.usesQuorumKeys)
        for (keys, isUsed) in [(security.clientKeys, security.servesTLS), (security.quorumKeys, usesQuorumKeys)]
        where !isUsed && keys.revocationLists ?? "false" != "false" {
            let key = keys.prefix + "crl"
            let other = keys.prefix == "ssl." && usesQuorumKeys ? "; servers and HTTPS use ssl.quorum.crl" : ""
            reader.warn(origin(of: key), "\(key) has no effect: no port uses the stores \(keys.prefix)…\(other)")
        }
    }

    private mutating func checkClientTLS() throws(KeyProblem) {
        let security = configuration.security
        guard security.servesTLS else { return }
        guard security.clientKeys.keyStore.location != nil else {
            let key = security.securePort == nil ? "client.portUnification" : "secureClientPort"
            (configuration.security.securePort, configuration.security.unifiesClientPort) = (nil, false)
            guard isSet("clientPort") || !allServers.isEmpty else {
                throw KeyProblem(key, "TLS needs ssl.keyStore.location")
            }
            return reader.warn(origin(of: key), "\(key) has no effect: there is no TLS without ssl.keyStore.location")
        }
        guard security.certificateProvider ?? "x509" == "x509" else {
            throw KeyProblem("ssl.authProvider", "must be x509")
        }
        _ = try security.clientKeys.settings()
    }

    private mutating func checkEnforcement() throws(KeyProblem) {
        let (security, key) = (configuration.security, "enforce.auth.schemes")
        let required = security.requiredSchemes
        if security.enforces, required.isEmpty {
            throw KeyProblem("enforce.auth.enabled", "\(key) is missing: x509, sasl, or both")
        }
        if security.enforcedSchemes != nil, !security.enforces {
            // The schemes show that authentication is wanted, however badly the switch is misspelt.
            guard isSet("enforce.auth.enabled") || security.requiresSASL else {
                throw KeyProblem(
                    key, "enforce.auth.enabled is missing; set it to true, or to false to admit every client")
            }
            reader.warn(origin(of: key), "\(key) has no effect: it applies only with enforce.auth.enabled=true")
        }
        for scheme in required {
            switch scheme {
            case .sasl:
                guard security.loginFile != nil || security.usersFile != nil else {
                    throw KeyProblem(
                        security.requiresSASL ? "sessionRequireClientSASLAuth" : key,
                        "SASL needs conclave.loginFile or conclave.users")
                }
            case .x509:
                guard security.servesTLS, security.clientKeys.clientAuthentication?.lowercased() != "none" else {
                    throw KeyProblem(key, "x509 needs a port with TLS that asks for certificates")
                }
            case .digest where configuration.digestAuthenticationEnabled, .ip:
                let reason = scheme == .ip ? "every client has an address" : "any name and password make an identity"
                reader.warn(origin(of: key), "\(key): \(scheme.rawValue) admits every client: \(reason)")
            default: throw KeyProblem(key, "this server has no scheme \(scheme.rawValue)")
            }
        }
    }

    private mutating func checkPeers() throws(KeyProblem) {
        guard let peers = configuration.ensemble?.security else { return }
        if peers.offersLogin, configuration.security.loginFile == nil {
            throw KeyProblem("quorum.auth.enableSasl", "SASL needs conclave.loginFile")
        }
        if peers.logsIn, !peers.offersLogin {
            throw KeyProblem("quorum.auth.learnerRequireSasl", "SASL needs quorum.auth.enableSasl=true")
        }
        if peers.requiresLogin, !peers.logsIn {
            throw KeyProblem("quorum.auth.serverRequireSasl", "SASL needs quorum.auth.learnerRequireSasl=true")
        }
        guard peers.servesTLS else { return }
        guard configuration.security.quorumKeys.keyStore.location != nil else {
            let reason = "there is no TLS without ssl.quorum.keyStore.location"
            guard !peers.dialsWithTLS else { throw KeyProblem("sslQuorum", reason) }
            configuration.ensemble?.security.unifiesPorts = false
            return reader.warn(origin(of: "portUnification"), "portUnification has no effect: \(reason)")
        }
        _ = try configuration.security.quorumKeys.settings()
    }
}

extension ServerConfiguration {
    /// Whether any port uses the stores `ssl.quorum.…`.
    var usesQuorumKeys: Bool { ensemble?.security.servesTLS == true || http.demandsTLS || http.unifiesPort }
}

extension SecuritySettings {
    /// The security keys that need custom parsing.
    enum Special: Sendable { case port, address, provider, superSubject, identity, superUser, openNodes, wordsFrom }
}
