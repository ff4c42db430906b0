import ConclaveCore

/// The environment variables that configure a server.
///
/// ```
/// CONCLAVE_CFG_TICK_TIME=2000    any key; case and punctuation in its name are ignored
/// CONCLAVE_MY_ID=ordinal         see ``ServerIdentity``
/// ZOO_TICK_TIME=2000             as in the official image of Apache ZooKeeper
/// ```
///
/// An empty variable counts as one that is not set.
///
/// - Source: `Dockerfile` and `docker-entrypoint.sh` of 31z4/zookeeper-docker 3.9, for the names and defaults of
///   `ZOO_…`.
struct ServerEnvironment: Sendable {
    static let prefix = "CONCLAVE_CFG_"
    static let idVariable = "CONCLAVE_MY_ID"

    private static let imageKeys: [(variable: String, key: String, standard: String?)] = [
        ("ZOO_DATA_DIR", "dataDir", "/data"), ("ZOO_DATA_LOG_DIR", "dataLogDir", "/datalog"),
        ("ZOO_TICK_TIME", "tickTime", "2000"), ("ZOO_INIT_LIMIT", "initLimit", "5"),
        ("ZOO_SYNC_LIMIT", "syncLimit", "2"), ("ZOO_MAX_CLIENT_CNXNS", "maxClientCnxns", "60"),
        ("ZOO_AUTOPURGE_SNAPRETAINCOUNT", "autopurge.snapRetainCount", "3"),
        ("ZOO_AUTOPURGE_PURGEINTERVAL", "autopurge.purgeInterval", nil),
        ("ZOO_STANDALONE_ENABLED", "standaloneEnabled", "true"),
        ("ZOO_ADMINSERVER_ENABLED", "admin.enableServer", "true"),
        ("ZOO_4LW_COMMANDS_WHITELIST", "4lw.commands.whitelist", nil),
    ]
    /// The variables that hold lines of a configuration file, separated by whitespace.
    private static let imageLists = ["ZOO_SERVERS", "ZOO_CFG_EXTRA"]
    private static let imageVariables = imageKeys.map(\.variable) + imageLists + ["ZOO_MY_ID", "ZOO_CONF_DIR"]
    /// The prefixes of keys that end in a number or name chosen by the user.
    private static let families = ["server.", "group.", "weight.", "authProvider.", "superUser."]
    private static let keys = ConfigurationKey.all.map(\.name).filter { !$0.hasSuffix(".") }
    private static let keysByLetters = Dictionary(keys.map { (NearMiss.letters(of: $0), $0) }) { first, _ in first }

    private let variables: [String: String]

    init(_ variables: [String: String]) {
        self.variables = variables.filter { !$1.isEmpty && !Self.isServiceLink($0, $1) }
    }

    subscript(name: String) -> String? { variables[name] }

    /// The sorted names of the `CONCLAVE_CFG_…` and `CONCLAVE_MY_ID` variables that are set.
    var ownNames: [String] { variables.keys.filter { $0.hasPrefix(Self.prefix) || $0 == Self.idVariable }.sorted() }
    var hasImageVariables: Bool { Self.imageVariables.contains { variables[$0] != nil } }

    /// Returns the settings given by `CONCLAVE_CFG_…` variables.
    ///
    /// - Throws: `.badConfiguration` if two spellings give one key different values.
    func overrides(warnings: inout [String]) throws(ZooKeeperError) -> [ConfigurationEntry] {
        var found: [(name: String, entry: ConfigurationEntry)] = []
        for name in ownNames where name != Self.idVariable {
            let rest = String(name.dropFirst(Self.prefix.count))
            guard let key = Self.key(named: rest), let value = variables[name] else {
                let near = NearestName.suggestion(for: NearMiss.letters(of: rest), among: Self.keysByLetters.keys)
                let hint = (NearMiss.match(rest)?.key.name ?? near.flatMap { Self.keysByLetters[$0] }).map(Self.hint)
                warnings.append("unknown variable \(name) has no effect\(hint ?? "")")
                continue
            }
            // Trim the value, because a secret that was created from a file often ends in a newline.
            let entry = ConfigurationEntry(key: key, value: String(value[...].trimmed), origin: .variable(name))
            if let other = found.first(where: { $0.entry.key == key && $0.entry.value != entry.value }) {
                throw ZooKeeperError(.badConfiguration, message: "\(other.name) and \(name) both set \(key)")
            }
            found.append((name, entry))
        }
        return found.map(\.entry)
    }

    /// Returns the variables that set no key but look like a key that protects the server, each with that key.
    ///
    /// - Parameter withImageVariables: whether the variables that begin with `ZOO_` are meant for this server.
    func nearMisses(withImageVariables: Bool) -> [(match: NearMiss.Match, entry: ConfigurationEntry)] {
        let starts = withImageVariables ? ["CONCLAVE_", "ZOO_"] : ["CONCLAVE_"]
        return variables.sorted { $0.key < $1.key }.compactMap { name, value in
            guard let start = starts.first(where: name.uppercased().hasPrefix), !Self.imageVariables.contains(name)
            else { return nil }
            if name.hasPrefix(Self.prefix), Self.key(named: String(name.dropFirst(Self.prefix.count))) != nil {
                return nil
            }
            let rest = String(name.dropFirst(start.count))
            guard let match = NearMiss.match(name, isForeign: true) ?? NearMiss.match(rest, isForeign: true) else {
                return nil
            }
            return (match, ConfigurationEntry(key: match.key.name, value: value, origin: .variable(name)))
        }
    }

    /// The settings in the official image's variables that a mounted `zoo.cfg` replaces. Unlike ``imageFile()``, the
    /// list has no defaults, and skips malformed words.
    var imageSettings: [ConfigurationEntry] {
        let single = Self.imageKeys.compactMap { variable, key, _ in
            variables[variable].map { ConfigurationEntry(key: key, value: $0, origin: .variable(variable)) }
        }
        let name = "ZOO_CFG_EXTRA"
        let words = variables[name, default: ""].split(whereSeparator: \.isWhitespace)
        let extra = words.compactMap { word -> ConfigurationEntry? in
            guard !word.hasPrefix("#"), let sign = word.firstIndex(of: "=") else { return nil }
            let value = String(word[sign...].dropFirst())
            return ConfigurationEntry(key: String(word[..<sign]), value: value, origin: .variable(name))
        }
        return single + extra
    }

    /// Returns the entries of the `zoo.cfg` that Apache's official image would generate, except for its default server
    /// list, and its default of never purging, which would fill the volumes.
    func imageFile() throws(ZooKeeperError) -> [ConfigurationEntry] {
        var all = Self.imageKeys.compactMap { variable, key, standard in
            (variables[variable] ?? standard).map {
                ConfigurationEntry(key: key, value: String($0[...].trimmed), origin: .variable(variable))
            }
        }
        for name in Self.imageLists {
            let words = variables[name, default: ""].split(whereSeparator: \.isWhitespace)
            // A word without `=` may be the rest of a password, so it must not be quoted as an unknown key.
            if name == "ZOO_CFG_EXTRA", let index = words.firstIndex(where: { !$0.contains("=") }) {
                let advice = "a value with blanks needs a variable \(Self.prefix)KEY"
                throw ZooKeeperError(
                    .badConfiguration, message: "\(name): word \(index + 1) is not KEY=VALUE; \(advice)")
            }
            let text = words.joined(separator: "\n")
            all += try ServerConfiguration.properties(of: name, Array(text.utf8)).entries.map {
                ConfigurationEntry(key: $0.key, value: $0.value, origin: .variable(name))
            }
        }
        // Falling back to the default server list would make each replica run standalone, so refuse to start.
        if variables["ZOO_SERVERS"] != nil,
            !all.contains(where: { $0.key.hasPrefix("server.") || $0.key == "dynamicConfigFile" })
        {
            let form = "write server.1=HOST:2888:3888;2181 and so on, separated by blanks"
            throw ZooKeeperError(.badConfiguration, message: "ZOO_SERVERS names no server: \(form)")
        }
        return all
    }

    /// Returns warnings about variables that seem meant for the server but have no effect. The warnings contain no
    /// values.
    ///
    /// - Parameter file: a mounted configuration file, which overrides the `ZOO_…` variables.
    func ignoredVariableWarnings(beside file: String?) -> [String] {
        variables.keys.sorted().compactMap { name in
            guard let start = ["ZOO_", "CONCLAVE_"].first(where: name.hasPrefix) else { return nil }
            if Self.imageVariables.contains(name) {
                let isSetting =
                    Self.imageLists.contains(name)
                    || Self.imageKeys.contains { $0.variable == name && $0.standard != variables[name] }
                return isSetting ? file.map { "\(name) has no effect: \($0) takes precedence" } : nil
            }
            if ["ZOO_LOG_DIR", "ZOO_LOG4J_PROP"].contains(name) {
                return "\(name) has no effect: the log goes to the standard error output"
            }
            if name == "ZOO_SERVER_ID" { return "unknown variable \(name) has no effect; did you mean ZOO_MY_ID?" }
            let rest = String(name.dropFirst(start.count))
            let near =
                start == "ZOO_"
                ? NearestName.suggestion(for: name, among: Self.imageVariables)
                : rest == "MYID" ? Self.idVariable : nil
            let hint = Self.key(named: rest).map(Self.hint) ?? near.map { "; did you mean \($0)?" }
            // Warn about a CONCLAVE_ variable only if it resembles a key, because other commands use that prefix too.
            return start == "ZOO_" || hint != nil ? "unknown variable \(name) has no effect\(hint ?? "")" : nil
        }
    }

    /// Returns the conventional variable name for a key: `ssl.keyStore.location` becomes
    /// `CONCLAVE_CFG_SSL_KEY_STORE_LOCATION`.
    static func variable(for key: String) -> String {
        var (name, wasSmall) = (prefix, false)
        for character in key {
            if wasSmall, character.isUppercase { name += "_" }
            name += character.isLetter || character.isNumber ? character.uppercased() : "_"
            wasSmall = character.isLowercase
        }
        return name
    }

    private static func hint(_ key: String) -> String { "; did you mean \(variable(for: key))?" }

    private static func key(named name: String) -> String? {
        let name = NearMiss.letters(of: name)
        if let key = keysByLetters[name] ?? keysByLetters[String(name.trimmingPrefix("zookeeper"))] { return key }
        guard let family = families.first(where: { name.hasPrefix(NearMiss.letters(of: $0)) }) else { return nil }
        let rest = name.dropFirst(family.count - 1)
        guard !rest.isEmpty, !ServerList.contains(key: family) || Int64(rest) != nil else { return nil }
        return family + rest
    }

    /// Returns whether Kubernetes generated this variable for a Service, such as `ZOO_SERVICE_HOST`, `ZOO_PORT=tcp://…`
    /// or `ZOO_PORT_2181_TCP_ADDR`.
    private static func isServiceLink(_ name: String, _ value: String) -> Bool {
        let words = name.split(separator: "_")
        if words.last == "PORT", ["tcp://", "udp://", "sctp://"].contains(where: value.hasPrefix) { return true }
        return zip(words, words.dropFirst()).contains { first, second in
            first == "SERVICE" ? ["HOST", "PORT"].contains(second) : first == "PORT" && Int(second) != nil
        }
    }
}
