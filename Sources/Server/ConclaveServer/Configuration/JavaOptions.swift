import ConclaveCore

/// Applies the `-DNAME=VALUE` options in the environment variables that Apache's start scripts pass to Java.
struct JavaOptions: Sendable {
    private struct Option {
        let variable: String
        let name: String
        let value: String
    }

    /// The variables in the order in which Apache's scripts pass them. If an option is repeated, the later one wins.
    private static let variables = ["SERVER_JVMFLAGS", "JVMFLAGS"]
    private static let loginFile = "java.security.auth.login.config"
    /// The prefixes of the JDK's own TLS and Kerberos properties, which have no effect here.
    private static let ofJava = [
        "javax.net.ssl.", "jdk.tls.", "jdk.certpath.", "com.sun.net.ssl.", "com.sun.security.", "java.security.krb5.",
        "java.security.properties", "ocsp.",
    ]
    /// The parser identifies entries by line number, so options get numbers that are too high for any real file.
    private static let firstLine = 2 * ConfigurationFiles.sizeLimit

    /// The keys that switch a protection on with the value `true`.
    private static let protectingFlags: Set<String> = [
        "sessionRequireClientSASLAuth", "enforce.auth.enabled", "audit.enable", "admin.forceHttps",
        "admin.needClientAuth", "ssl.crl", "ssl.quorum.crl", "ssl.ocsp", "ssl.quorum.ocsp",
        "ssl.clientHostnameVerification", "sslQuorum", "quorum.auth.enableSasl", "quorum.auth.learnerRequireSasl",
        "quorum.auth.serverRequireSasl", "conclave.refuseUnlisted", "conclave.ignoreListedClientPort",
    ]
    /// These names are so specific that an option means them even if its prefix is missing or misspelt.
    private static let authenticationFlags = ["sessionRequireClientSASLAuth", "enforce.auth.enabled"]
    private static let offValues = ["false", "no", "off", "0"]
    /// The other security keys that work only in the configuration file, each with the values that ask for no
    /// protection.
    private static let protectingFileKeys: [String: [String]] = [
        "secureClientPort": [""], "conclave.loginFile": [""], "conclave.users": [""],
        "conclave.openNodes": ["allow", "warn"], "conclave.wordsFrom": ["any"], "conclave.console": ["write"],
    ]

    private var options: [Option] = []
    /// The login file named in `SERVER_JVMFLAGS`. It is used unless the configuration or `JVMFLAGS` names another.
    private var serversLoginFile: String?

    init(environment: [String: String]) {
        for variable in Self.variables {
            for word in environment[variable, default: ""].split(whereSeparator: \.isWhitespace) {
                // Apache's scripts do not strip quotes, but the operator clearly meant the option, so accept it.
                let isQuoted = word.first == "\"" || word.first == "'"
                let word = isQuoted ? word.dropFirst().dropLast(word.first == word.last ? 1 : 0) : word
                guard word.hasPrefix("-D") else { continue }
                let name = word.dropFirst(2).prefix { $0 != "=" }
                let value = String(word[name.endIndex...].dropFirst())
                options.removeAll { $0.name == name }
                guard name == Self.loginFile, variable == Self.variables[0], !isQuoted else {
                    options.append(Option(variable: variable, name: String(name), value: value))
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
    /// - Throws: `.badConfiguration` if an option asks for protection that the server would not give.
    func apply(to parser: inout ConfigurationParser) throws(ZooKeeperError) {
        parser.configuration.security.javaProperties = Dictionary(options.map { ($0.name, $0.value) }) { $1 }
        // Ignore a second `=`, which tells Java to read no other login files.
        let path = { (value: String) in String(value.drop { $0 == "=" }) }
        if parser.configuration.security.loginFile == nil {
            parser.configuration.security.loginFile = serversLoginFile.map(path)
        } else if serversLoginFile != nil {
            let text = "-D\(Self.loginFile) in \(Self.variables[0]) has no effect: conclave.loginFile takes precedence"
            parser.reader.warn(parser.line(of: "conclave.loginFile"), text)
        }
        var entries: [Properties.Entry] = []
        for (index, option) in options.enumerated() {
            let line = Self.firstLine + index
            parser.reader.origins[line] = option.variable
            if let reason = obstacle(to: option, parser) {
                parser.reader.warn(line, "-D\(option.name) has no effect: \(reason)")
            } else if option.name == Self.loginFile {
                entries.append(Properties.Entry(key: "conclave.loginFile", value: path(option.value), line: line))
            } else if Self.isZooKeepers(option.name) {
                entries.append(Properties.Entry(key: option.name, value: option.value, line: line))
            }
        }
        let notOverridden = options.filter { parser.line(of: ConfigurationKey.plain($0.name)) == 0 }
        Self.take(entries, into: &parser)
        guard !notOverridden.isEmpty else { return }
        var finished = parser
        let configuration = try finished.finish().configuration
        for option in notOverridden {
            guard let problem = Self.lostProtection(of: option, in: configuration) else { continue }
            throw ZooKeeperError(.badConfiguration, message: "\(option.variable): -D\(option.name) \(problem)")
        }
    }

    /// Passes the entries to the parser. An invalid entry only causes a warning here.
    private static func take(_ entries: [Properties.Entry], into parser: inout ConfigurationParser) {
        // The two election intervals are validated together. All other checks that span several options concern
        // security, so they may stop the start.
        let intervals = entries.filter { $0.key.hasPrefix(ConfigurationKey.prefix + "fastleader.") }
        let groups: [[Properties.Entry]] = entries.filter { !intervals.contains($0) }.map { [$0] } + [intervals]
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
                    let reason = error.message.trimmingPrefix("\(parser.reader.place(entry.line)): ")
                    parser.reader.warn(entry.line, "-D\(entry.key) has no effect: \(reason)")
                }
            }
        }
    }

    /// Returns why the protection that an option asks for would be missing, or `nil` if none is lost. The text
    /// continues a sentence that begins with the option's name.
    private static func lostProtection(of option: Option, in configuration: ServerConfiguration) -> String? {
        let (name, value) = (ConfigurationKey.plain(option.name), option.value.lowercased())
        if option.name == "com.sun.net.ssl.checkRevocation", value == "true" {
            let security = configuration.security
            var used: [TLSKeys] = security.servesTLS ? [security.clientKeys] : []
            if configuration.ensemble?.security.servesTLS == true { used.append(security.quorumKeys) }
            return used.first { $0.revocationLists == nil }.map { "needs Java; set \($0.prefix)crl=true instead" }
        }
        guard isZooKeepers(option.name) else {
            let meant = authenticationFlags.first { option.name == $0 || option.name.hasSuffix("." + $0) }
            return offValues.contains(value)
                ? nil : meant.map { "is unknown; did you mean -D\(ConfigurationKey.prefix)\($0)?" }
        }
        // The catch-all entry "admin." also matches misspelt admin keys, so treat that match as an unknown key.
        guard let key = ConfigurationKey.find(option.name), key.name != "admin." else {
            guard !offValues.contains(value), let meant = ConfigurationKey.suggestion(for: name),
                protectingFlags.contains(meant)
            else { return nil }
            return "is unknown; did you mean \(meant)?"
        }
        // A standalone server has no connections to other servers that could be protected.
        guard key.ensemble == nil || configuration.ensemble != nil else { return nil }
        let harmless: [String]? =
            protectingFlags.contains(name) || isSecuritySwitch(key) ? offValues : protectingFileKeys[name]
        guard let harmless, !harmless.contains(value) else { return nil }
        let consequence = ConfigurationKey.consequence(without: name)
        if key.reading == .file { return "works only in the file, as \(name)\(consequence)" }
        return value == "true" ? nil : "must be true or false, without quotes\(consequence)"
    }

    /// Returns whether `key` is a Boolean Java property that concerns security or enforces quotas. An invalid value
    /// would be read as `false`, which can even disable a protection that is on by default, such as reloading CRLs.
    private static func isSecuritySwitch(_ key: ConfigurationKey) -> Bool {
        switch (key.reading, key.effect, key.ensemble) {
        // For these keys, `false` is the stricter value.
        case _ where key.name == "allowSaslFailedClients" || key.name.hasPrefix("kerberos.remove"): false
        case (.property, .flag, _), (.property, _, .flag?):
            key.name == "enforceQuota"
                || ConfigurationKey.securitySections.flatMap(\.keys).contains { $0.name == key.name }
        default: false
        }
    }

    private static func isZooKeepers(_ name: String) -> Bool {
        name.hasPrefix(ConfigurationKey.prefix) || name.hasPrefix("jute.") || name == "readonlymode.enabled"
            || name.hasPrefix("znode.container.")
    }

    private func obstacle(to option: Option, _ parser: ConfigurationParser) -> String? {
        if option.name == Self.loginFile {
            return parser.line(of: "conclave.loginFile") > 0 ? "conclave.loginFile takes precedence" : nil
        }
        if Self.ofJava.contains(where: option.name.hasPrefix) {
            return "there is no Java; TLS is configured by the keys ssl.…, and Kerberos by KRB5_CONFIG"
        }
        guard Self.isZooKeepers(option.name) else { return nil }
        let name = String(option.name.trimmingPrefix(ConfigurationKey.prefix))
        if let variable = parser.reader.origins[parser.line(of: name)] { return "\(variable) takes precedence" }
        if parser.line(of: name) > 0 { return "\(name) in line \(parser.line(of: name)) of the file takes precedence" }
        // The parser will warn about an unknown key when it receives the entry.
        guard let key = ConfigurationKey.find(option.name) else { return nil }
        // Keys such as `skipACL` disable a safeguard. They stay ignored as options, so that an upgrade cannot weaken a
        // server.
        if case .word = key.effect { return "\(name) works only in the file" }
        guard key.reading == .file else { return nil }
        return "\(name) works only in the file\(ConfigurationKey.consequence(without: name))"
    }
}
