/// The keys for TLS, SASL and the audit log. Passwords are declared as `.property` keys, because warnings about `.file`
/// keys can quote the value.
extension ConfigurationKey {
    static let securitySections: [(title: String, keys: [ConfigurationKey])] = [
        ("TLS for clients", clientTLS + stores(isForQuorum: false)),
        ("TLS between servers", quorumTLS + stores(isForQuorum: true) + dialling),
        ("SASL", logins + quorumLogins), ("Enforced authentication and audit log", demands),
    ]

    private static let withoutLogin = "clients get in without authentication"
    private static let withoutPeerLogin = "servers get in without a login"

    private static let clientTLS: [ConfigurationKey] = [
        .file(
            "secureClientPort", .special(.security(.port)), "none",
            "the port for clients with TLS. With it, `clientPort` may be left out; see "
                + "[TLS and certificates](../operations/TLS.md)"
        )
        .protects(.anyText, otherwise: "clients have no port with TLS"),
        .file(
            "secureClientPortAddress", .special(.security(.address)), "`clientPortAddress`",
            "the address on which the port listens. Apache's default is `0.0.0.0`"),
        .property(
            "client.portUnification", .flag(\.security.unifiesClientPort), "`false`",
            "`clientPort` also accepts TLS connections"
        )
        .protects(.on, otherwise: "the client port does not accept TLS"),
        .property(
            "client.certReload", .flag(\.security.clientKeys.reloads), "`true`",
            "reload the key and trust stores when they change. Apache's default is `false`"
        )
        .protects(.on, otherwise: "new certificates and CRLs are not loaded"),
        .file(
            "conclave.certReloadIntervalMs", .number(\.security.reloadMilliseconds, 10...int32, unit: "milliseconds"),
            "10000 ms", "how often the stores, the users file and the login file are checked for changes"),
        .property(
            "X509AuthenticationProvider.superUser", .special(.security(.superSubject)), "none",
            "the certificate identity of the super user, whom no ACL restricts"),
        .file(
            "conclave.x509Identity", .special(.security(.identity)), "`subject`",
            "with `uri`, `dns` or `email`, a client's identity is the first subject alternative name (SAN) of "
                + "that type, if its certificate has one"
        ),
        .file(
            "conclave.ignoreListedClientPort", .flag(\.security.ignoresListedPort), "`false`",
            "ignore the client port in the `server.N` line, so that only `clientPort` opens a plaintext port. "
                + "A [reconfiguration](../operations/Reconfiguration.md) can set this key"
        )
        .protects(.on, otherwise: "the server list opens a plaintext port"),
        .property(
            "ssl.authProvider", .optionalText(\.security.certificateProvider), "`x509`",
            "with another value the server does not start"),
        .property(
            "ssl.clientHostnameVerification", .optionalText(\.security.clientKeys.clientHostVerification), "`false`",
            "a client's certificate must match the address that it connects from"
        )
        .protects(.on, otherwise: "a client's certificate is accepted from any address"),
    ]

    private static let quorumTLS: [ConfigurationKey] = [
        .member(
            "sslQuorum", .file, .flag(\.security.dialsWithTLS), "`false`",
            "connect to other servers with TLS, and accept nothing else; see "
                + "[TLS and certificates](../operations/TLS.md)"
        )
        .protects(.on, otherwise: "servers talk to each other without TLS"),
        .member(
            "portUnification", .property, .flag(\.security.unifiesPorts), "`false`",
            "accept servers with and without TLS, while an ensemble migrates to TLS"
        )
        .protects(.on, otherwise: "servers do not accept TLS from each other"),
        .property(
            "sslQuorumReloadCertFiles", .flag(\.security.quorumKeys.reloads), "`true`",
            "reload the key and trust stores when they change. Apache's default is `false`"
        )
        .protects(.on, otherwise: "new certificates and CRLs are not loaded"),
        .property(
            "ssl.quorum.clientHostnameVerification", .optionalText(\.security.quorumKeys.clientHostVerification),
            "`true`", "the certificate of a connecting server must match a host in its `server.N` line"),
    ]

    private static let dialling: [ConfigurationKey] = [
        .file(
            "conclave.ssl.quorum.clientKeyStore.location", .optionalText(\.security.quorumKeys.clientKeyStore.location),
            "the key store", "a separate key store for outgoing connections to other servers"),
        .property(
            "conclave.ssl.quorum.clientKeyStore.password", .optionalText(\.security.quorumKeys.clientKeyStore.password),
            "none", "that store's password"),
        .file(
            "conclave.ssl.quorum.clientKeyStore.passwordPath",
            .optionalText(\.security.quorumKeys.clientKeyStore.passwordPath), "none",
            "a file that holds the store's password; it overrides `password`"),
        .file(
            "conclave.ssl.quorum.clientCertificateFile", .optionalText(\.security.quorumKeys.clientCertificateFile),
            "none", "the certificate and its chain, if that store has only the key"),
    ]

    private static func stores(isForQuorum: Bool) -> [ConfigurationKey] {
        let prefix = isForQuorum ? "ssl.quorum." : "ssl."
        return [
            .property(
                prefix + "keyStore.location", .optionalText(\.security[quorum: isForQuorum].keyStore.location), "none",
                "the file with this server's key and certificate: PEM, PKCS12 or JKS"
            )
            .protects(.anyText, otherwise: "there is no TLS"),
            .file(
                "conclave.\(prefix)certificateFile", .optionalText(\.security[quorum: isForQuorum].certificateFile),
                "none", "the certificate and its chain, if the key store has only the key"),
            .property(
                prefix + "keyStore.password", .optionalText(\.security[quorum: isForQuorum].keyStore.password), "none",
                "the key store's password"),
            .property(
                prefix + "keyStore.passwordPath", .optionalText(\.security[quorum: isForQuorum].keyStore.passwordPath),
                "none", "a file that holds the store's password; it overrides `password`"),
            .property(
                prefix + "keyStore.type", .optionalText(\.security[quorum: isForQuorum].keyStore.type), "none",
                "`PEM`, `PKCS12` or `JKS`; the actual format is detected from the file"),
            .property(
                prefix + "trustStore.location", .optionalText(\.security[quorum: isForQuorum].trustStore.location),
                "none", "the file with the trusted CA certificates"),
            .property(
                prefix + "trustStore.password", .optionalText(\.security[quorum: isForQuorum].trustStore.password),
                "none", "that store's password"),
            .property(
                prefix + "trustStore.passwordPath",
                .optionalText(\.security[quorum: isForQuorum].trustStore.passwordPath), "none",
                "a file that holds the store's password; it overrides `password`"),
            .property(
                prefix + "trustStore.type", .optionalText(\.security[quorum: isForQuorum].trustStore.type), "none",
                "as for the key store"),
            .property(
                prefix + "server.trustStore.location",
                .optionalText(\.security[quorum: isForQuorum].acceptingTrustStore), "none",
                "not supported: the server does not start"
            )
            .protects(.anyText, otherwise: "the CAs in \(prefix)trustStore.location decide who gets in"),
            .property(
                prefix + "clientAuth", .optionalText(\.security[quorum: isForQuorum].clientAuthentication), "`need`",
                "mutual TLS: whether the connecting side presents a certificate: `none`, `want` or `need`"),
            .property(
                prefix + "protocol", .optionalText(\.security[quorum: isForQuorum].highestProtocol), "`TLSv1.3`",
                "the highest TLS version, unless `enabledProtocols` is set"),
            .property(
                prefix + "enabledProtocols", .optionalText(\.security[quorum: isForQuorum].enabledProtocols),
                "`TLSv1.2,TLSv1.3`", "the allowed TLS versions; versions before 1.2 are never used"
            )
            .protects(.anyText, otherwise: "TLS 1.2 and 1.3 are both allowed"),
            .property(
                prefix + "ciphersuites", .optionalText(\.security[quorum: isForQuorum].cipherSuites),
                "AES-GCM and ChaCha20 with ECDHE", "the cipher suites, by Java's names"
            )
            .protects(.anyText, otherwise: "the default cipher suites are allowed"),
            .property(
                prefix + "hostnameVerification", .optionalText(\.security[quorum: isForQuorum].hostVerification),
                "`true`", "with `false`, host names are not verified against certificates"),
            .property(
                prefix + "crl", .optionalText(\.security[quorum: isForQuorum].revocationLists), "`false`",
                "demand a current CRL of each CA in the trust store"
            )
            .protects(.on, otherwise: "certificates get in although their CA has no current CRL"),
            .property(
                prefix + "ocsp", .optionalText(\.security[quorum: isForQuorum].onlineStatus), "`false`",
                "not supported: with `true` the server does not start"
            )
            .protects(.on, otherwise: "no OCSP responder is asked"),
            .property(
                prefix + "context.supplier.class", .optionalText(\.security[quorum: isForQuorum].contextSupplier),
                "none", "not supported: with a class the server does not start"),
        ]
    }

    private static let logins: [ConfigurationKey] = [
        .file(
            "conclave.loginFile", .optionalText(\.security.loginFile), "none",
            "a JAAS login file. `conclave server` also finds it in `SERVER_JVMFLAGS`; see "
                + "[SASL](../operations/SASLAndKerberos.md)"
        )
        .protects(.anyText, otherwise: "nobody can log in"),
        .file(
            "conclave.users", .optionalText(\.security.usersFile), "none",
            "a file with a line `NAME:PASSWORD` for each client, and `+NAME:PASSWORD` for a second password"
        )
        .protects(.anyText, otherwise: "the listed clients cannot log in"),
        .property(
            "sasl.serverconfig", .optionalText(\.security.loginSection), "`Server`",
            "the section of the login file that lists the clients' credentials"),
        .property(
            "authProvider.", .special(.security(.provider)), "none",
            "naming Apache's provider class for `sasl` or `x509` allows that scheme in ACLs, even if no "
                + "client can log in with it"),
        .property(
            "superUser", .special(.security(.superUser)), "none",
            "the SASL name of the super user, whom no ACL restricts"),
        .property("superUser.", .special(.security(.superUser)), "none", "the SASL names of additional super users"),
        .property(
            "SASLAuthenticationProvider.superPassword", .optionalText(\.security.superPassword), "none",
            "the password of the user `super`, whom every `sasl` entry of an ACL matches"),
        .property(
            "allowSaslFailedClients", .flag(\.security.keepsFailedClients), "`false`",
            "a client whose login fails continues without an identity, unless SASL is required"),
        .property(
            "security.auth_to_local", .optionalText(\.security.principals.rules), "`DEFAULT`",
            "the rules that map a Kerberos principal to a short name"),
        .property(
            "kerberos.removeHostFromPrincipal", .flag(\.security.principals.removesHost), "`false`",
            "remove `/HOST` from a Kerberos identity"),
        .property(
            "kerberos.removeRealmFromPrincipal", .flag(\.security.principals.removesRealm), "`false`",
            "remove `@REALM` from a Kerberos identity"),
    ]

    private static let quorumLogins: [ConfigurationKey] = [
        .member(
            "quorum.auth.enableSasl", .file, .flag(\.security.offersLogin), "`false`",
            "let other servers log in by DIGEST-MD5"
        )
        .protects(.on, otherwise: withoutPeerLogin),
        .member(
            "quorum.auth.learnerRequireSasl", .file, .flag(\.security.logsIn), "`false`", "log in to other servers"
        )
        .protects(.on, otherwise: withoutPeerLogin),
        .member(
            "quorum.auth.serverRequireSasl", .file, .flag(\.security.requiresLogin), "`false`",
            "refuse servers that do not log in"
        )
        .protects(.on, otherwise: withoutPeerLogin),
        .member(
            "quorum.auth.server.saslLoginContext", .file, .optionalText(\.security.serverSection), "`QuorumServer`",
            "the section of the login file that lists the other servers' credentials"),
        .member(
            "quorum.auth.learner.saslLoginContext", .file, .optionalText(\.security.learnerSection), "`QuorumLearner`",
            "the section with this server's name and password"),
    ]

    private static let demands: [ConfigurationKey] = [
        .property(
            "enforce.auth.enabled", .flag(\.security.enforces), "`false`",
            "serve only connections that have authenticated with one of `enforce.auth.schemes`"
        )
        .protects(.on, otherwise: withoutLogin),
        .property(
            "enforce.auth.schemes", .optionalText(\.security.enforcedSchemes), "none",
            "`x509`, `sasl`, or both separated by a comma. Any client can get a `digest` or `ip` identity"
        )
        .protects(.anyText, otherwise: withoutLogin),
        .property(
            "sessionRequireClientSASLAuth", .flag(\.security.requiresSASL), "`false`",
            "require SASL; overrides the `enforce.auth` keys"
        )
        .protects(.on, otherwise: withoutLogin),
        .file(
            "conclave.openNodes", .special(.security(.openNodes)), "`allow`",
            "how to treat ACLs that give every client more than read access: `allow`, `warn` or `refuse`"
        )
        .protects(
            .word(protecting: ["refuse"], others: ["allow", "warn"]),
            otherwise: "clients may make nodes that everybody may change"),
        .file(
            "conclave.wordsFrom", .special(.security(.wordsFrom)),
            "loopback, members and logged-in callers",
            "who may use [sensitive commands](../operations/AdminPort.md#commands): `any` or `loopback`"
        )
        .protects(
            .word(protecting: ["loopback"], others: ["any"]), otherwise: "other machines may list sessions and paths"),
        .member(
            "conclave.refuseUnlisted", .file, .special(.refuseUnlisted),
            "`true` if clients or servers must log in",
            "refuse servers that have no line `server.N`, with "
                + "[exceptions](../operations/Reconfiguration.md#if-clients-must-log-in)"
        )
        .protects(.on, otherwise: "unlisted servers get in"),
        .property(
            "audit.enable", .flag(\.security.audits), "`false`", "write a line for each change, login and refusal"
        )
        .protects(.on, otherwise: "there is no audit log"),
        .file(
            "conclave.auditFile", .optionalText(\.security.auditFile), "`audit.log` in `dataLogDir`",
            "the path of the audit log; `-` for the standard output"),
    ]
}

extension SecuritySettings {
    fileprivate subscript(quorum isForQuorum: Bool) -> TLSKeys {
        get { isForQuorum ? quorumKeys : clientKeys }
        set { if isForQuorum { quorumKeys = newValue } else { clientKeys = newValue } }
    }
}
