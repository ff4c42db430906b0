import ConclaveConsensus
import ConclaveCore

/// Turns the entries of all sources into a configuration, one after the other.
struct ConfigurationParser {
    var reader: ValueReader
    var configuration = ServerConfiguration(dataDirectory: "", clientPort: 0)
    /// Where each key was last given.
    private var origins: [String: ConfigurationEntry.Origin] = [:]
    /// The raw value of each known key. A reload compares these values to find what has changed.
    private(set) var values: [String: String] = [:]
    private var list = ServerList()
    /// The ensemble keys, which are applied once it is known whether the server is standalone.
    var postponed: [Setting] = []
    /// The entries with unknown keys. If a required key is missing, they are searched for a misspelling of it.
    private var unknownEntries: [ConfigurationEntry] = []
    /// The entries that ``finish()`` judges, once it is known which protections the server has.
    private var suspects: [SuspectedSlip] = []
    /// The raw values of `dataDir` and `dataLogDir`, including any quotes or trailing comment.
    private(set) var folders: [String: String] = [:]
    var standaloneEnabled = true
    /// The file with the server list, and the line that names it.
    private(set) var dynamicFile: (path: String, entry: ConfigurationEntry)?
    var dynamicList: (list: ServerList, reader: ValueReader)?
    var pending: EnsembleConfiguration?

    init(file: String) { reader = ValueReader(file: file) }

    /// The value of `dataDir`, or an empty string if it has not been parsed yet.
    var dataDirectory: String { configuration.dataDirectory }

    /// Parses all entries of a file. If a key is repeated, the last line wins. A key with the prefix `zookeeper.` is
    /// ignored if the same key also occurs without the prefix.
    mutating func take(_ properties: Properties) throws(ZooKeeperError) {
        let entries = properties.configurationEntries
        let last = Dictionary(entries.map { ($0.key, $0.origin) }) { $1 }
        for entry in entries {
            let prefix = ConfigurationKey.prefix
            let plain = entry.key.hasPrefix(prefix) ? String(entry.key.dropFirst(prefix.count)) : nil
            if let plain, let other = last[plain] {
                reader.warn(entry.origin, "\(entry.key) has no effect beside \(plain) in \(reader.mention(other))")
            } else if last[entry.key] == entry.origin {
                try take(entry)
            } else {
                note(entry)
            }
        }
    }

    /// Records the origin of a key, and warns if the key was given before.
    private mutating func note(_ entry: ConfigurationEntry) {
        if let earlier = origins.updateValue(entry.origin, forKey: entry.key) {
            reader.warn(entry.origin, "\(entry.key) is given again; \(reader.mention(earlier)) is ignored")
        }
    }

    mutating func take(_ entry: ConfigurationEntry) throws(ZooKeeperError) {
        note(entry)
        noteSlips(in: entry)
        if ServerList.contains(key: entry.key) || ConfigurationKey.find(entry.key) != nil {
            values[ConfigurationKey.plain(entry.key)] = entry.value
        }
        if ServerList.contains(key: entry.key) { return try list.take(bare(entry), reader) }
        guard let key = ConfigurationKey.find(entry.key) else {
            unknownEntries.append(entry)
            let meant = NearMiss.match(entry.key)?.key.name ?? ConfigurationKey.suggestion(for: entry.key)
            let hint =
                ConfigurationKey.misnamed[entry.key].map { "; the key is \($0)" }
                ?? meant.map { "; did you mean \($0)?" }
            return reader.warn(entry.origin, "unknown key \(entry.visibleKey) has no effect\(hint ?? "")")
        }
        var setting = Setting(entry, key)
        if setting.reading == .file { setting = Setting(bare(entry), key) }
        // A folder's trailing comment counts too, because it can be part of the name that Apache's server has used.
        if TextFile.isDamaged((folders[entry.key] ?? setting.value).unicodeScalars) {
            throw ZooKeeperError(.badConfiguration, message: "\(reader.place(entry.origin)): \(TextFile.refusal)")
        }
        if key.ensemble != nil { return postponed.append(setting) }
        if let special = try reader.apply(key.effect, of: setting, to: &configuration) { try apply(special, setting) }
    }

    /// Strips quotes and a trailing comment from a value, with a warning. Apache's server does not strip them: it
    /// rejects such a value or, for a directory, makes them part of the name.
    private mutating func bare(_ entry: ConfigurationEntry) -> ConfigurationEntry {
        let value = entry.bareValue
        if ["dataDir", "dataLogDir"].contains(entry.key) { folders[entry.key] = entry.value }
        guard value != entry.value else { return entry }
        reader.warn(
            entry.origin,
            "\(entry.key)=\(entry.value) counts as \(value): write values without quotes, and comments in lines of "
                + "their own")
        return ConfigurationEntry(key: entry.key, value: value, origin: entry.origin)
    }

    /// Records a protection that an entry asks for under a misspelt key, or inside the value of another key.
    private mutating func noteSlips(in entry: ConfigurationEntry) {
        // Other formats begin a comment with `;` or `//`, and an invisible character can stand in front of a `#`.
        guard !entry.key.prefix(while: { !$0.isLetter }).contains(where: "#!;/".contains) else { return }
        // The row "admin." matches every key of the admin port that the server lacks, and so every misspelt one.
        let row = ConfigurationKey.find(entry.key)
        func unknown(_ key: ConfigurationKey) -> String {
            let place =
                if case .javaOption = entry.origin, !key.isJavaOption { " in the configuration file" } else { "" }
            return "unknown key \(entry.visibleKey); did you mean \(key.name)\(place)?"
        }
        if row == nil || row?.name == "admin.", let match = NearMiss.match(entry.key) {
            return noteSlip(entry, match, because: unknown(match.key))
        }
        // The key that the warning suggests is only a guess.
        if row == nil, let key = ConfigurationKey.suggestion(for: entry.key).flatMap(ConfigurationKey.find) {
            suspect(entry, meaning: key, because: unknown(key))
        }
        if let (key, inner) = NearMiss.setting(inside: entry) {
            reader.noteIneffective(inner, meaning: key, because: Self.reason(for: key, inside: entry))
        } else if !ServerList.contains(key: entry.key) {
            suspectSettings(inside: entry)
        }
    }

    /// Records an entry that has no effect because its name only resembles a protecting key.
    mutating func noteSlip(_ entry: ConfigurationEntry, _ match: NearMiss.Match, because reason: String) {
        suspects.append(SuspectedSlip(entry: entry, key: match.key, reason: reason, isCertain: match.isCertain))
    }

    /// Records a ``SuspectedSlip``.
    mutating func suspect(_ entry: ConfigurationEntry, meaning key: ConfigurationKey, because reason: String) {
        suspects.append(SuspectedSlip(entry: entry, key: key, reason: reason))
    }

    /// Records the words in an entry's value that look like protecting settings.
    mutating func suspectSettings(inside entry: ConfigurationEntry) {
        for pair in NearMiss.pairs(inside: entry) {
            guard let key = NearMiss.match(pair.key, isForeign: true)?.key else { continue }
            suspect(pair, meaning: key, because: Self.reason(for: key, inside: entry))
        }
    }

    private static func reason(for key: ConfigurationKey, inside entry: ConfigurationEntry) -> String {
        "\(key.name) is read as part of the value of \(entry.visibleKey); it must stand alone"
    }

    /// Parses the server list in the file that ``dynamicFile`` names.
    mutating func takeDynamic(_ properties: Properties, version: Int64) throws(ZooKeeperError) {
        guard let dynamicFile else { preconditionFailure("no file with a server list was named") }
        var file = DynamicFile(file: dynamicFile.path)
        try file.take(properties, versionIsAllowed: false)
        file.list.version = version
        dynamicList = (file.list, file.reader)
    }

    /// Parses the file of a reconfiguration that was proposed but not activated.
    mutating func takePending(_ properties: Properties, file path: String) throws(ZooKeeperError) {
        var file = DynamicFile(file: path)
        try file.take(properties, versionIsAllowed: true)
        pending = try file.list.configuration(file.reader)
    }

    /// Runs the checks that involve several keys, and returns the finished configuration with its warnings.
    mutating func finish() throws(ZooKeeperError) -> (configuration: ServerConfiguration, warnings: [String]) {
        try applyServerList()
        finishHTTP()
        for slip in suspects where slip.losesProtection(in: configuration, values: values) {
            reader.noteIneffective(slip.entry, meaning: slip.key, because: slip.reason)
        }
        try reader.checkProtections(inEnsemble: configuration.ensemble != nil)
        guard !configuration.dataDirectory.isEmpty else {
            throw missing("dataDir", "the directory where the server keeps its data")
        }
        try finishSecurity()
        if configuration.ensemble == nil {
            configuration.security.hasPlainPort =
                isSet("clientPort") || allServers.first?.member.clientPort != nil
            guard configuration.security.hasPlainPort || configuration.security.securePort != nil else {
                throw missing("clientPort", "the port for clients, for example 2181")
            }
        }
        let lowest = configuration.minimumSessionTimeoutMilliseconds ?? 2 * configuration.tickTimeMilliseconds
        let highest = configuration.maximumSessionTimeoutMilliseconds ?? 20 * configuration.tickTimeMilliseconds
        guard lowest <= highest else {
            let text = "minSessionTimeout (\(lowest) ms) must not exceed maxSessionTimeout (\(highest) ms)"
            throw reader.error(at: origin(of: "minSessionTimeout") ?? origin(of: "maxSessionTimeout"), text)
        }
        if !configuration.forceSync {
            reader.warn(origin(of: "forceSync"), "forceSync=no: a crash of the machine can lose acknowledged writes")
        }
        if configuration.skipsACL {
            reader.warn(
                origin(of: "skipACL"), "skipACL=yes: access control lists are ignored, every client has full access")
        }
        return (configuration, reader.warnings + (dynamicList?.reader.warnings ?? []))
    }

    /// Returns the error for a missing required key. It points to a line that probably misspells the key, if there is
    /// one.
    func missing(_ key: String, _ meaning: String) -> ZooKeeperError {
        if let unknown = unknownEntries.first(where: { ConfigurationKey.suggestion(for: $0.key) == key }) {
            let found = "\(reader.mention(unknown.origin)) says \(unknown.visibleKey)"
            return reader.error(
                at: unknown.origin, "\(key) is missing: \(found), and keys are sensitive to case and spaces")
        }
        guard origins.count > unknownEntries.count else {
            let text = origins.isEmpty ? "the file is empty" : "no line of the file has a key that a server knows"
            return reader.missing(key, "\(meaning); \(text)")
        }
        return reader.missing(key, meaning)
    }

    private mutating func apply(_ special: ServerConfiguration.Special, _ setting: Setting) throws(ZooKeeperError) {
        switch special {
        case .clientAddress: configuration.clientAddress = Self.host(setting.value)
        case .security(let special): try apply(special, setting)
        case .http(let special): try apply(special, setting)
        case .preallocation:
            let kibibytes = try reader.number(setting, in: ValueReader.anyKibibytes, unit: "KiB, 0 for off")
            if let kibibytes { configuration.preallocateBytes = Int64(max(0, kibibytes)) << 10 }
        case .purgeInterval:
            configuration.purgeIntervalSeconds = try reader.interval(setting)
        case .retainedSnapshots:
            if let count = try reader.raised(setting, to: 3, unit: "snapshots") {
                configuration.retainedSnapshots = count
            }
        case .snapshotEvery:
            if let count = try reader.raised(setting, to: 2, unit: "transactions") {
                configuration.snapshotEvery = count
            }
        case .slowSync:
            let limit = try reader.number(setting, in: Int.min...Int.max, unit: "milliseconds")
            if let limit { configuration.slowSyncMilliseconds = limit < 0 ? .max : limit }
        case .words:
            configuration.fourLetterWords = reader.words(setting)
        case .superDigest:
            // The digest is as sensitive as a password, so no message may include it.
            if !setting.value.contains(":") {
                reader.warn(
                    setting.origin, "\(setting.name) defines no super user: it must look like USER:BASE64-OF-HASH")
            }
            configuration.superDigest = setting.value.contains(":") ? setting.value : nil
        case .digestAlgorithm:
            guard let algorithm = DigestAlgorithm(name: setting.value) else {
                throw reader.bad(setting.entry, "must be SHA1, SHA-256, SHA-384 or SHA-512")
            }
            configuration.digestAlgorithm = algorithm
        case .neverUsedContainers:
            let limit = try reader.number(setting, in: 0...Int.max, unit: "milliseconds, 0 for never")
            if let limit { configuration.containerMaximumNeverUsedMilliseconds = Int64(limit) }
        case .electionAlgorithm:
            guard setting.number == 3 else { throw reader.bad(setting.entry, "must be 3") }
        case .standaloneEnabled:
            standaloneEnabled = try reader.flag(setting)
        case .dynamicFile:
            guard !setting.value.isEmpty else { throw reader.bad(setting.entry, "must not be empty") }
            dynamicFile = (setting.value, setting.entry)
        }
    }

    /// Normalises a host as Java does: an empty value means loopback, and brackets around an IPv6 address are removed.
    static func host(_ value: String) -> String {
        let host = value.hasPrefix("[") && value.hasSuffix("]") ? String(value.dropFirst().dropLast()) : value
        return host.isEmpty ? ServerConfiguration.loopback : host
    }

    /// Returns where a key was given, or `nil` if it is not set.
    func origin(of key: String) -> ConfigurationEntry.Origin? { origins[key] ?? origins[ConfigurationKey.prefix + key] }

    func isSet(_ key: String) -> Bool { origin(of: key) != nil }
}

/// The list of servers, and whether it makes an ensemble.
extension ConfigurationParser {
    var allServers: [ServerList.Server] { dynamicList?.list.servers ?? list.servers }

    /// Decides whether the server is an ensemble member or standalone, and then applies the postponed keys.
    private mutating func applyServerList() throws(ZooKeeperError) {
        if let dynamicFile {
            if let misplaced = list.servers.first?.entry ?? list.hierarchy {
                throw reader.bad(misplaced, "belongs in the file that dynamicConfigFile names (\(dynamicFile.path))")
            }
            guard dynamicList != nil else {
                throw reader.bad(dynamicFile.entry, "names another file, which is read only together with this one")
            }
        }
        let (list, listReader) = dynamicList ?? (list, reader)
        try list.requireNoSecurePorts(listReader)
        let voters = list.servers.count { $0.member.role == .participant }
        guard let first = list.servers.first else {
            if dynamicFile != nil { throw listReader.error(at: nil, "names no server (server.N)") }
            guard standaloneEnabled else {
                let text = "standaloneEnabled=false: an ensemble needs a list of servers (server.N)"
                throw reader.error(at: origin(of: "standaloneEnabled"), text)
            }
            warnOfHierarchy(list)
            return try applyPostponedAlone()
        }
        if voters > 1 || voters == 1 && !standaloneEnabled { return try makeEnsemble(list) }
        // A standalone server can have neither groups nor observers.
        if let observer = list.servers.first(where: { $0.member.role == .observer }) {
            let more = voters == 1 ? "more voters, or standaloneEnabled=false" : "voters"
            throw listReader.error(
                at: observer.entry.origin, "server.\(observer.member.id): an observer needs \(more)")
        }
        warnOfHierarchy(list)
        try applyPostponedAlone()
        try applyClientAddress(of: first, listReader)
    }

    private mutating func warnOfHierarchy(_ list: ServerList) {
        guard let entry = list.hierarchy else { return }
        reader.warn(entry.origin, "\(entry.key) has no effect: groups and weights belong to ensembles")
    }

    private mutating func applyPostponedAlone() throws(ZooKeeperError) {
        for setting in postponed {
            if let special = try reader.apply(setting.key.effect, of: setting, to: &configuration) {
                try apply(special, setting)
            }
        }
    }

    /// Takes a standalone server's client address from its only `server.N` line. As in an ensemble, a port without a
    /// host means all addresses.
    ///
    /// If `clientPort` or `clientPortAddress` contradicts the line, those keys win. This matches every such file that
    /// Apache's server accepts: it uses the line only if `myid` names it, and then refuses to start on a contradiction.
    private mutating func applyClientAddress(
        of server: ServerList.Server, _ listReader: ValueReader
    ) throws(ZooKeeperError) {
        guard let port = server.member.clientPort, let host = server.member.clientHost else { return }
        let hasOtherPort = isSet("clientPort") && configuration.clientPort != port
        let address = configuration.clientAddress
        let hasOtherAddress = isSet("clientPortAddress") && address != host && !HostText.isWildcard(address)
        guard !hasOtherPort, !hasOtherAddress || !server.namesClientHost else {
            let place = hasOtherPort ? "clientPort=\(configuration.clientPort)" : "clientPortAddress=\(address)"
            let other = reader.mention(origin(of: hasOtherPort ? "clientPort" : "clientPortAddress"))
            let text = "the address for clients contradicts \(place) in \(other), which takes precedence"
            return reader.warn(server.entry.origin, "server.\(server.member.id): \(text)")
        }
        configuration.clientPort = port
        if !hasOtherAddress { configuration.clientAddress = host }
    }
}
