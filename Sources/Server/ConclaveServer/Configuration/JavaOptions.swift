import ConclaveCore

/// Applies the `-DNAME=VALUE` options in the environment variables that Apache's start scripts pass to Java.
struct JavaOptions: Sendable {
    /// The variables in the order in which Apache's scripts pass them. If an option is repeated, the later one wins.
    private static let variables = ["SERVER_JVMFLAGS", "JVMFLAGS"]
    private static let loginFile = "java.security.auth.login.config"
    /// The prefixes of the JDK's own TLS and Kerberos properties, which have no effect here.
    private static let ofJava = [
        "javax.net.ssl.", "jdk.tls.", "jdk.certpath.", "com.sun.net.ssl.", "com.sun.security.", "java.security.krb5.",
        "java.security.properties", "ocsp.",
    ]

    private var options: [ConfigurationEntry] = []
    /// The words of the form `NAME=VALUE` that do not begin with `-D`. One may be an option whose dash was mistyped.
    private var otherWords: [ConfigurationEntry] = []
    /// The login file named in `SERVER_JVMFLAGS`. It is used unless the configuration or `JVMFLAGS` names another.
    private var serversLoginFile: String?

    init(environment: [String: String]) {
        for variable in Self.variables {
            for word in environment[variable, default: ""].split(whereSeparator: \.isWhitespace) {
                // Apache's scripts do not strip quotes, but the operator clearly meant the option, so accept it.
                let isQuoted = word.first == "\"" || word.first == "'"
                let word = isQuoted ? word.dropFirst().dropLast(word.first == word.last ? 1 : 0) : word
                let isOption = word.hasPrefix("-D")
                let name = word.dropFirst(isOption ? 2 : 0).prefix { $0 != "=" }
                let value = String(word[name.endIndex...].dropFirst())
                let option = ConfigurationEntry(
                    key: String(name), value: value, origin: .javaOption(variable: variable))
                guard isOption else {
                    if word.contains("=") { otherWords.append(option) }
                    continue
                }
                options.removeAll { $0.key == name }
                guard name == Self.loginFile, variable == Self.variables[0], !isQuoted else {
                    options.append(option)
                    continue
                }
                serversLoginFile = value
            }
        }
    }

    /// Adds the options to a parser that has read the configuration file. Every ZooKeeper option either takes effect or
    /// causes a warning.
    ///
    /// The files that options name are not read here. ``ServerSecurity`` stops the start if one of them is unusable.
    /// - Throws: `.badConfiguration` if an option asks Java to check for revoked certificates.
    func apply(to parser: inout ConfigurationParser) throws(ZooKeeperError) {
        parser.configuration.security.javaProperties = Dictionary(options.map { ($0.key, $0.value) }) { $1 }
        // Ignore a second `=`, which tells Java to read no other login files.
        let path = { (value: String) in String(value.drop { $0 == "=" }) }
        if parser.configuration.security.loginFile == nil {
            parser.configuration.security.loginFile = serversLoginFile.map(path)
        } else if serversLoginFile != nil {
            let text = "-D\(Self.loginFile) in \(Self.variables[0]) has no effect: conclave.loginFile takes precedence"
            parser.reader.warn(parser.origin(of: "conclave.loginFile"), text)
        }
        var entries: [ConfigurationEntry] = []
        for option in options {
            if let reason = Self.obstacle(to: option, parser) {
                parser.reader.warn(option.origin, "-D\(option.key) has no effect: \(reason)")
            } else if option.key == Self.loginFile {
                entries.append(
                    ConfigurationEntry(key: "conclave.loginFile", value: path(option.value), origin: option.origin))
            } else if let key = ConfigurationKey.find(option.key), Self.isZooKeepers(option.key), !key.isJavaOption {
                let reason = "\(key.name) works only in the file"
                parser.reader.warn(option.origin, "-D\(option.key) has no effect: \(reason)\(key.consequence)")
                parser.reader.noteIneffective(option, meaning: key, because: "-D\(option.key): \(reason)")
            } else if Self.isZooKeepers(option.key) {
                entries.append(option)
            }
        }
        for word in options.filter({ !Self.isZooKeepers($0.key) }) + otherWords {
            parser.suspectSettings(inside: word)
            guard let match = NearMiss.match(word.key, isForeign: true) else { continue }
            let name = match.key.name
            let meant =
                match.key.isJavaOption ? "-D\(ConfigurationKey.prefix)\(name)" : "\(name) in the configuration file"
            parser.noteSlip(word, match, because: "unknown option \(word.visibleKey); did you mean \(meant)?")
        }
        Self.take(entries, into: &parser)
        try checkRevocation(parser)
    }

    /// Passes the entries to the parser. An entry that the parser refuses only causes a warning.
    private static func take(_ entries: [ConfigurationEntry], into parser: inout ConfigurationParser) {
        // The two election intervals are validated together. All other checks that span several options concern
        // security, so they may stop the start.
        let intervals = entries.filter { $0.key.hasPrefix(ConfigurationKey.prefix + "fastleader.") }
        let groups: [[ConfigurationEntry]] = entries.filter { !intervals.contains($0) }.map { [$0] } + [intervals]
        for group in groups where !group.isEmpty {
            var changed = parser
            do throws(ZooKeeperError) {
                for entry in group { try changed.take(entry) }
                if group == intervals {
                    var finished = changed
                    _ = try finished.finish()
                }
                parser = changed
            } catch {
                for entry in group {
                    let reason = error.message.trimmingPrefix("\(parser.reader.place(entry.origin)): ")
                    parser.reader.warn(entry.origin, "-D\(entry.key) has no effect: \(reason)")
                }
            }
        }
    }

    /// Throws if an option asks Java to refuse revoked certificates, and a port with TLS would accept them.
    private func checkRevocation(_ parser: ConfigurationParser) throws(ZooKeeperError) {
        let name = "com.sun.net.ssl.checkRevocation"
        guard let option = options.first(where: { $0.key == name && $0.value.lowercased() == "true" }) else { return }
        var finished = parser
        let configuration = try finished.finish().configuration
        let security = configuration.security
        var used: [TLSKeys] = security.servesTLS ? [security.clientKeys] : []
        if configuration.ensemble?.security.servesTLS == true { used.append(security.quorumKeys) }
        guard let keys = used.first(where: { $0.revocationLists == nil }) else { return }
        throw parser.reader.error(at: option.origin, "-D\(name) needs Java; set \(keys.prefix)crl=true instead")
    }

    private static func isZooKeepers(_ name: String) -> Bool {
        name.hasPrefix(ConfigurationKey.prefix) || name.hasPrefix("jute.") || name == "readonlymode.enabled"
            || name.hasPrefix("znode.container.")
    }

    /// Returns why an option has no effect, if Java would be needed or another source sets the same key.
    private static func obstacle(to option: ConfigurationEntry, _ parser: ConfigurationParser) -> String? {
        if option.key == loginFile {
            return parser.isSet("conclave.loginFile") ? "conclave.loginFile takes precedence" : nil
        }
        if ofJava.contains(where: option.key.hasPrefix) {
            return "there is no Java; TLS is configured by the keys ssl.…, and Kerberos by KRB5_CONFIG"
        }
        let name = String(option.key.trimmingPrefix(ConfigurationKey.prefix))
        guard isZooKeepers(option.key), let origin = parser.origin(of: name) else { return nil }
        guard case .line(let number) = origin else { return "\(parser.reader.place(origin)) takes precedence" }
        return "\(name) in line \(number) of the file takes precedence"
    }
}

extension ConfigurationKey {
    /// Whether a Java option can set this key.
    var isJavaOption: Bool {
        // Keys such as `skipACL` disable a safeguard. They stay ignored as options, so that an upgrade cannot weaken a
        // server.
        if case .word = effect { return false }
        return reading == .property
    }
}
