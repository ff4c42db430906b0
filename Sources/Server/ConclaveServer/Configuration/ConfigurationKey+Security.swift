/// The keys for TLS, SASL and the audit log. Passwords are declared as `.property` keys, because warnings about `.file`
/// keys can quote the value.
extension ConfigurationKey {
    static let securitySections: [(title: String, keys: [ConfigurationKey])] = [
        ("TLS for clients", clientTLS + stores(isForQuorum: false)),
        ("TLS between servers", quorumTLS + stores(isForQuorum: true) + dialling),
        ("SASL", logins + quorumLogins), ("Enforced authentication and audit log", demands),
    ]

    private static let clientTLS: [ConfigurationKey] = [
        .file(
            "secureClientPort", .special(.security(.port)), "none",
            "the port for clients with TLS. With it, `clientPort` may be left out; see [TLS and certificates](TLS.md)"),
        .file(
            "secureClientPortAddress", .special(.security(.address)), "that of `clientPort`",
            "its address. Apache's default is `0.0.0.0`"),
        .property(
            "client.portUnification", .flag(\.security.unifiesClientPort), "`false`",
            "`clientPort` takes clients with TLS too"),
        .property(
            "client.certReload", .flag(\.security.clientKeys.reloads), "`true`",
            "read the stores again when they change. Apache's default is `false`"),
        .file(
            "conclave.certReloadIntervalMs", .number(\.security.reloadMilliseconds, 10...int32, unit: "milliseconds"),
            "10000 ms", "how often the files of all stores, the users and the login file are looked at"),
        .property(
            "X509AuthenticationProvider.superUser", .special(.security(.superSubject)), "none",
            "the identity of the certificate that may do everything"),
        .file(
            "conclave.x509Identity", .special(.security(.identity)), "`subject`",
            "`uri`, `dns` or `email`: the first such subject alternative name (SAN) is a client's identity, if it has one"
        ),
        .file(
            "conclave.ignoreListedClientPort", .flag(\.security.ignoresListedPort), "`false`",
            "only `clientPort` opens a plain port, not the line `server.N`. A [reconfiguration](Reconfiguration.md) can write it"
        ),
        .property(
            "ssl.authProvider", .optionalText(\.security.certificateProvider), "`x509`",
            "with another value the server does not start"),
        .property(
            "ssl.clientHostnameVerification", .optionalText(\.security.clientKeys.clientHostVerification), "`false`",
            "a client's certificate must be for the address that it connects from"),
    ]

    private static let quorumTLS: [ConfigurationKey] = [
        .member(
            "sslQuorum", .file, .flag(\.security.dialsWithTLS), "`false`",
            "connect to other servers with TLS, and accept nothing else; see [TLS and certificates](TLS.md)"),
        .member(
            "portUnification", .property, .flag(\.security.unifiesPorts), "`false`",
            "accept servers with and without TLS, while an ensemble changes over"),
        .property(
            "sslQuorumReloadCertFiles", .flag(\.security.quorumKeys.reloads), "`true`",
            "read the stores again when they change. Apache's default is `false`"),
        .property(
            "ssl.quorum.clientHostnameVerification", .optionalText(\.security.quorumKeys.clientHostVerification),
            "`true`", "the certificate of a connecting server must be for a host of its line `server.N`"),
    ]

    private static let dialling: [ConfigurationKey] = [
        .file(
            "conclave.ssl.quorum.clientKeyStore.location", .optionalText(\.security.quorumKeys.clientKeyStore.location),
            "the key store", "another key and certificate for connections to other servers"),
        .property(
            "conclave.ssl.quorum.clientKeyStore.password", .optionalText(\.security.quorumKeys.clientKeyStore.password),
            "none", "its password"),
        .file(
            "conclave.ssl.quorum.clientKeyStore.passwordPath",
            .optionalText(\.security.quorumKeys.clientKeyStore.passwordPath), "none",
            "a file with that password, which counts first"),
        .file(
            "conclave.ssl.quorum.clientCertificateFile", .optionalText(\.security.quorumKeys.clientCertificateFile),
            "none", "its certificate and chain, if that store has only the key"),
    ]

    private static func stores(isForQuorum: Bool) -> [ConfigurationKey] {
        let prefix = isForQuorum ? "ssl.quorum." : "ssl."
        return [
            .property(
                prefix + "keyStore.location", .optionalText(\.security[quorum: isForQuorum].keyStore.location), "none",
                "the file with this server's key and certificate: PEM, PKCS12 or JKS"),
            .file(
                "conclave.\(prefix)certificateFile", .optionalText(\.security[quorum: isForQuorum].certificateFile),
                "none", "the certificate and its chain, if the key store has only the key"),
            .property(
                prefix + "keyStore.password", .optionalText(\.security[quorum: isForQuorum].keyStore.password), "none",
                "the key store's password"),
            .property(
                prefix + "keyStore.passwordPath", .optionalText(\.security[quorum: isForQuorum].keyStore.passwordPath),
                "none", "a file with that password, which counts first"),
            .property(
                prefix + "keyStore.type", .optionalText(\.security[quorum: isForQuorum].keyStore.type), "none",
                "`PEM`, `PKCS12` or `JKS`; the content of the file decides"),
            .property(
                prefix + "trustStore.location", .optionalText(\.security[quorum: isForQuorum].trustStore.location),
                "none", "the file with the trusted CA certificates"),
            .property(
                prefix + "trustStore.password", .optionalText(\.security[quorum: isForQuorum].trustStore.password),
                "none", "its password"),
            .property(
                prefix + "trustStore.passwordPath",
                .optionalText(\.security[quorum: isForQuorum].trustStore.passwordPath), "none",
                "a file with that password, which counts first"),
            .property(
                prefix + "trustStore.type", .optionalText(\.security[quorum: isForQuorum].trustStore.type), "none",
                "as for the key store"),
            .property(
                prefix + "clientAuth", .optionalText(\.security[quorum: isForQuorum].clientAuthentication), "`need`",
                "mutual TLS: whether the connecting side presents a certificate: `none`, `want` or `need`"),
            .property(
                prefix + "protocol", .optionalText(\.security[quorum: isForQuorum].highestProtocol), "`TLSv1.3`",
                "the highest version, unless the next key is given"),
            .property(
                prefix + "enabledProtocols", .optionalText(\.security[quorum: isForQuorum].enabledProtocols),
                "`TLSv1.2,TLSv1.3`", "the versions; older ones are never spoken"),
            .property(
                prefix + "ciphersuites", .optionalText(\.security[quorum: isForQuorum].cipherSuites),
                "AES-GCM and ChaCha20 with ECDHE", "the cipher suites, by Java's names"),
            .property(
                prefix + "hostnameVerification", .optionalText(\.security[quorum: isForQuorum].hostVerification),
                "`true`", "with `false`, host names are not verified against certificates"),
            .property(
                prefix + "crl", .optionalText(\.security[quorum: isForQuorum].revocationLists), "`false`",
                "refuse revoked certificates. The trust store is PEM, with a CRL of each CA"),
            .property(
                prefix + "ocsp", .optionalText(\.security[quorum: isForQuorum].onlineStatus), "`false`",
                "not supported: with `true` the server does not start"),
            .property(
                prefix + "context.supplier.class", .optionalText(\.security[quorum: isForQuorum].contextSupplier),
                "none", "not supported: with a class the server does not start"),
        ]
    }

    private static let logins: [ConfigurationKey] = [
        .file(
            "conclave.loginFile", .optionalText(\.security.loginFile), "none",
            "a login file of Java. `conclave server` also finds it in `SERVER_JVMFLAGS`; see [SASL](SASLAndKerberos.md)"
        ),
        .file(
            "conclave.users", .optionalText(\.security.usersFile), "none",
            "a file with a line `NAME:PASSWORD` for each client, and `+NAME:PASSWORD` for a second password"),
        .property(
            "sasl.serverconfig", .optionalText(\.security.loginSection), "`Server`",
            "the section of the login file with the clients"),
        .property(
            "authProvider.", .special(.security(.provider)), "none",
            "Apache's class for `sasl` or `x509` allows that scheme in ACLs, also where nobody logs in by it"),
        .property(
            "superUser", .special(.security(.superUser)), "none",
            "the SASL name of the super user, whom no ACL restricts"),
        .property("superUser.", .special(.security(.superUser)), "none", "more such users"),
        .property(
            "SASLAuthenticationProvider.superPassword", .optionalText(\.security.superPassword), "none",
            "the password of the user `super`, whom every `sasl` entry of an ACL matches"),
        .property(
            "allowSaslFailedClients", .flag(\.security.keepsFailedClients), "`false`",
            "a client whose login fails goes on without an identity, unless SASL is demanded"),
        .property(
            "security.auth_to_local", .optionalText(\.security.principalRules), "`DEFAULT`",
            "the rules that make a short name of a Kerberos principal"),
        .property(
            "kerberos.removeHostFromPrincipal", .flag(\.security.removesHost), "`false`", "the identity has no `/HOST`"),
        .property(
            "kerberos.removeRealmFromPrincipal", .flag(\.security.removesRealm), "`false`",
            "the identity has no `@REALM`"),
    ]

    private static let quorumLogins: [ConfigurationKey] = [
        .member(
            "quorum.auth.enableSasl", .file, .flag(\.security.offersLogin), "`false`",
            "let other servers log in by DIGEST-MD5"),
        .member(
            "quorum.auth.learnerRequireSasl", .file, .flag(\.security.logsIn), "`false`", "log in at other servers"),
        .member(
            "quorum.auth.serverRequireSasl", .file, .flag(\.security.requiresLogin), "`false`",
            "refuse servers that do not log in"),
        .member(
            "quorum.auth.server.saslLoginContext", .file, .optionalText(\.security.serverSection), "`QuorumServer`",
            "the section of the login file with the other servers"),
        .member(
            "quorum.auth.learner.saslLoginContext", .file, .optionalText(\.security.learnerSection), "`QuorumLearner`",
            "the section with this server's name and password"),
    ]

    private static let demands: [ConfigurationKey] = [
        .property(
            "enforce.auth.enabled", .flag(\.security.enforces), "`false`",
            "serve only connections that have an identity of one of the next key's schemes"),
        .property(
            "enforce.auth.schemes", .optionalText(\.security.enforcedSchemes), "none",
            "`x509`, `sasl`, or both with a comma. Anybody has an identity of `digest` or `ip`"),
        .property(
            "sessionRequireClientSASLAuth", .flag(\.security.requiresSASL), "`false`",
            "enforce `sasl` alone, whatever those two keys say"),
        .file(
            "conclave.openNodes", .special(.security(.openNodes)), "`allow`",
            "`allow`, `warn` of or `refuse` ACLs that give everybody more than reading"),
        .file(
            "conclave.wordsFrom", .special(.security(.wordsFrom)), "`any`; `loopback` if authentication is enforced",
            "who is answered the four-letter words that tell sessions, paths, addresses or settings, or reset statistics"
        ),
        .member(
            "conclave.refuseUnlisted", .file, .special(.refuseUnlisted),
            "`true` if servers authenticate and `reconfigEnabled=false`", "refuse servers that have no line `server.N`"),
        .property(
            "audit.enable", .flag(\.security.audits), "`false`", "write a line for each change, login and refusal"),
        .file(
            "conclave.auditFile", .optionalText(\.security.auditFile), "`audit.log` in `dataLogDir`",
            "where to; `-` for the standard output"),
    ]
}

extension ConfigurationKey {
    /// Returns a suffix for a warning that says which protection is missing when the security key `name` does not take
    /// effect. The result is empty for other keys.
    static func consequence(without name: String) -> String {
        let isOpen = "clients get in without authentication"
        let consequences = [
            "sessionRequireClientSASLAuth": isOpen, "enforce.auth.enabled": isOpen, "enforce.auth.schemes": isOpen,
            "audit.enable": "there is no audit log",
            "admin.forceHttps": "the admin port takes plain HTTP",
            "admin.needClientAuth": "the admin port needs no certificate",
            "sslQuorum": "servers talk to each other without TLS",
            "quorum.auth.serverRequireSasl": "servers get in without a login",
            "ssl.crl": "revoked certificates get in", "ssl.quorum.crl": "revoked certificates get in",
            "ssl.ocsp": "no OCSP responder is asked", "ssl.quorum.ocsp": "no OCSP responder is asked",
            "ssl.clientHostnameVerification": "a client's certificate counts from any address",
            "conclave.openNodes": "clients may make nodes that everybody may change",
        ]
        return consequences[String(name.trimmingPrefix(prefix))].map { "; without it \($0)" } ?? ""
    }
}

extension SecuritySettings {
    fileprivate subscript(quorum isForQuorum: Bool) -> TLSKeys {
        get { isForQuorum ? quorumKeys : clientKeys }
        set { if isForQuorum { quorumKeys = newValue } else { clientKeys = newValue } }
    }
}
