import ConclaveAdmin
import ConclaveConsensus
import ConclaveCore

/// Loads a server's configuration from its file and environment. Loading writes nothing and can be repeated.
///
/// In descending order of precedence, values come from `CONCLAVE_CFG_…` variables, the file (or `ZOO_…` variables if
/// there is no file), Java options, and the defaults.
package struct ConfigurationSource: Sendable {
    private let file: String?
    private let environment: ServerEnvironment
    private let javaOptions: JavaOptions
    private let hostName: String

    /// - Parameter file: the configuration file. If it is given, `ZOO_…` variables are ignored, because Apache's
    ///   scripts leave some of them set in many environments.
    package init(file: String?, environment: [String: String] = [:], hostName: String = "") {
        self.file = file
        self.environment = ServerEnvironment(environment)
        self.hostName = hostName
        javaOptions = JavaOptions(environment: environment)
    }

    package var isEmpty: Bool { file == nil && !isImage && variables.isEmpty }
    /// The names of Conclave's own variables that are set.
    package var variables: [String] { environment.ownNames }
    private var isImage: Bool { file == nil && environment.hasImageVariables }

    /// Reads and validates the configuration. Blocks on file I/O.
    ///
    /// - Parameter warnings: receives the warnings. Warnings about variables are added even if loading throws, because
    ///   a misspelt variable may be the cause.
    /// - Throws: `.badConfiguration`.
    package func load(warnings: inout [String]) throws(ZooKeeperError) -> LoadedConfiguration {
        let path = file == nil ? try mountedFile() : file
        if file == nil { warnings += environment.ignoredVariableWarnings(beside: path) }
        var assignments = isImage && path == nil ? try environment.imageFile() : []
        assignments += try environment.overrides(warnings: &warnings)
        var parser = try parser(path, assignments)
        var (configuration, found) = try parser.finish()
        found += configuration.takeFolders(of: parser)
        if isImage {
            // Apply Apache's default addresses directly, because setting an `admin.` key would also enable the admin
            // port.
            configuration.http.adminAddress = configuration.http.adminAddress ?? "0.0.0.0"
            configuration.http.metricsAddress = configuration.http.metricsAddress ?? "0.0.0.0"
        }
        // An ensemble member gets this warning later, once its id and its client address are known.
        if configuration.ensemble == nil, HostText.isLoopback(configuration.clientAddress),
            !parser.isSet("clientPortAddress"), configuration.security.secureAddress == nil
        {
            let origin = parser.origin(of: configuration.hasPlainPort ? "clientPort" : "secureClientPort")
            found.append(
                "\(parser.reader.place(origin)): \(ServerConfiguration.onlyLocal(configuration.clientAddress))")
        }
        let declared = configuration.ensemble?.configuration
        let newID = try identify(&configuration, warnings: &found)
        // If the id comes from the environment, the members may share one file, which none of them should rewrite.
        let isShared = environment[ServerEnvironment.idVariable] != nil
        let isAssigned = assignments.contains { ServerList.contains(key: $0.key) || $0.key == "dynamicConfigFile" }
        if let path, !isAssigned, !isShared || parser.dynamicFile != nil {
            configuration.ensemble?.files = ConfigurationFiles(main: path)
        } else if let declared {
            try Self.takeStoredList(into: &configuration, inPlaceOf: declared, warnings: &found)
        }
        warnings += found
        return LoadedConfiguration(configuration, values: parser.values, newID: newID)
    }

    private func mountedFile() throws(ZooKeeperError) -> String? {
        guard let folder = environment["ZOO_CONF_DIR"] else { return nil }
        return try ServerConfiguration.read(folder + "/zoo.cfg") == nil ? nil : folder + "/zoo.cfg"
    }

    private func parser(_ path: String?, _ assignments: [ConfigurationEntry]) throws(ZooKeeperError)
        -> ConfigurationParser
    {
        var parser = ConfigurationParser(file: path ?? "environment")
        if isImage { parser.configuration.clientAddress = "0.0.0.0" }
        if let path {
            let replaced = Set(assignments.map(\.key))
            try parser.take(Self.properties(path).without { replaced.contains(ConfigurationKey.plain($0)) })
        }
        let all = (path == nil ? defaults(beside: assignments) : []) + assignments
        let last = Dictionary(all.enumerated().map { ($1.key, $0) }) { $1 }
        for (index, assignment) in all.enumerated() where last[assignment.key] == index {
            try parser.take(assignment)
        }
        for (match, entry) in environment.nearMisses(withImageVariables: file == nil) {
            let reason = "unknown variable; did you mean \(ServerEnvironment.variable(for: match.key.name))?"
            parser.noteSlip(entry, match, because: reason)
        }
        if file == nil, let path {
            for entry in environment.imageSettings {
                guard let key = NearMiss.match(entry.key)?.key else { continue }
                let advice = "set it there, or in \(ServerEnvironment.variable(for: key.name))"
                parser.suspect(entry, meaning: key, because: "\(key.name) has no effect beside \(path); \(advice)")
            }
        }
        if let dynamic = parser.dynamicFile?.path {
            try parser.takeDynamic(Self.properties(dynamic), version: DynamicFile.version(ofFileNamed: dynamic))
            // A pending reconfiguration can exist only once the server list has moved to a dynamic file.
            if let next = path.map({ ConfigurationFiles(main: $0).next }),
                let bytes = try ServerConfiguration.read(next)
            {
                try parser.takePending(ServerConfiguration.properties(of: next, bytes), file: next)
            }
        }
        try javaOptions.apply(to: &parser)
        return parser
    }

    /// Returns the entries that set the default client port, unless the variables configure one.
    private func defaults(beside assignments: [ConfigurationEntry]) -> [ConfigurationEntry] {
        let keys = assignments.map(\.key)
        if keys.contains(where: { $0.hasPrefix("server.") || $0 == "dynamicConfigFile" }) { return [] }
        let hasPort = keys.contains("clientPort")
        if isImage {
            let line = "localhost:2888:3888" + (hasPort ? "" : ";2181")
            return [ConfigurationEntry(key: "server.1", value: line, origin: .variable("ZOO_SERVERS"))]
        }
        if hasPort || keys.contains("secureClientPort") { return [] }
        return [ConfigurationEntry(key: "clientPort", value: "2181", origin: .variable("environment"))]
    }

    /// Determines this server's id.
    /// - Returns: the id if it still has to be written to `myid`, and otherwise `nil`.
    private func identify(_ configuration: inout ServerConfiguration, warnings: inout [String]) throws(ZooKeeperError)
        -> ServerID?
    {
        guard let identity = try ServerIdentity(environment, hostName: hostName, isImage: isImage) else {
            warnings += try configuration.identify()
            return nil
        }
        guard let list = configuration.ensemble?.configuration else {
            try identity.checkMayStandAlone()
            return nil
        }
        let stored = try configuration.storedID()
        let id = try identity.reconciled(with: stored, at: configuration.idPath, warnings: &warnings)
        configuration.ensemble?.configuration = try identity.completing(list)
        warnings += try configuration.identify(as: id)
        return stored == nil ? id : nil
    }

    /// Replaces the configured server list with the list that the ensemble has stored in the data directory. The
    /// configured client address is kept.
    private static func takeStoredList(
        into configuration: inout ServerConfiguration, inPlaceOf declared: EnsembleConfiguration,
        warnings: inout [String]
    ) throws(ZooKeeperError) {
        let files = ConfigurationFiles(inDataDirectory: configuration.dataDirectory)
        configuration.ensemble?.files = files
        guard !configuration.continuesAlone else { return }
        guard let stored = try list(in: files.main), let me = configuration.ensemble?.me else { return }
        // Without reconfiguration, new servers never learn the stored list: the two lists could each have a majority.
        guard configuration.ensemble?.reconfigEnabled == true || stored.voters == declared.voters else {
            throw LoadedConfiguration.conflict(with: stored, in: files)
        }
        for member in declared.members where stored.member(member.id) != member {
            warnings.append(
                "server.\(member.id) differs from its entry in \(files.main), which takes precedence; reconfig changes that list"
            )
        }
        guard stored.member(me.id) != nil else {
            // Join with the stored list. In the configured list, servers that have not been added yet could form a
            // majority.
            configuration.ensemble?.configuration = try stored.joined(by: me)
            return
        }
        configuration.ensemble?.configuration = stored
        configuration.ensemble?.pending = try list(in: files.next).flatMap { $0.version > stored.version ? $0 : nil }
    }

    static func list(in path: String) throws(ZooKeeperError) -> EnsembleConfiguration? {
        guard let bytes = try ServerConfiguration.read(path) else { return nil }
        var file = DynamicFile(file: path)
        try file.take(ServerConfiguration.properties(of: path, bytes), versionIsAllowed: true)
        guard !file.list.servers.isEmpty else { throw file.reader.error(at: nil, "names no server (server.N)") }
        return try file.list.configuration(file.reader)
    }

    private static func properties(_ path: String) throws(ZooKeeperError) -> Properties {
        guard let bytes = try ServerConfiguration.read(path) else {
            throw ZooKeeperError(.badConfiguration, message: "\(path): No such file or directory")
        }
        return try ServerConfiguration.properties(of: path, bytes)
    }
}
