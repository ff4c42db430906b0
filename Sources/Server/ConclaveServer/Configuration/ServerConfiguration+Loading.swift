import ConclaveConsensus
import ConclaveCore
import ConclaveSystem

extension ServerConfiguration {
    /// Reads a configuration file, blocking on file I/O.
    ///
    /// For an ensemble member it also reads the server list named by `dynamicConfigFile`, a pending reconfiguration in
    /// `<file>.dynamic.next`, and the server's id from `myid` in the data directory. Relative paths start at the
    /// working directory. Nothing is written.
    /// - Returns: the configuration and its warnings, as described for ``parse(text:file:)``.
    /// - Throws: ``ZooKeeperError/Code/badConfiguration``; the message names file, line, key, value and what is
    ///   allowed.
    public static func load(
        file: String
    ) throws(ZooKeeperError) -> (configuration: ServerConfiguration, warnings: [String]) {
        var warnings: [String] = []
        let loaded = try ConfigurationSource(file: file).load(warnings: &warnings)
        return (loaded.configuration, warnings)
    }

    /// Determines this server's id from the settings, or else from the first line of `myid` in the data directory. Does
    /// nothing for a standalone server or on a repeated call. Blocks on file I/O.
    package mutating func identify() throws(ZooKeeperError) -> [String] {
        guard let ensemble else { return [] }
        if let id = ensemble.myID { return try identify(as: id) }
        guard let id = try storedID() else {
            let text = "the file is missing: it holds the number N of this server's line server.N"
            throw ZooKeeperError(.badConfiguration, message: "\(idPath): \(text)")
        }
        do throws(ZooKeeperError) {
            return try identify(as: id)
        } catch {
            // Blame `myid` only if the id is not listed. Other errors already name the setting at fault.
            guard ensemble.configuration.member(id) == nil else { throw error }
            throw ZooKeeperError(.badConfiguration, message: "\(idPath): \(error.message)")
        }
    }

    var idPath: String { dataDirectory + (dataDirectory.hasSuffix("/") ? "" : "/") + "myid" }

    /// Reads the id from `myid`, or returns `nil` if the file does not exist. Blocks on file I/O.
    func storedID() throws(ZooKeeperError) -> ServerID? {
        guard let bytes = try Self.read(idPath) else { return nil }
        let lines = TextFile.text(of: bytes)
            .split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        let line = String(lines[0].filter { !$0.isWhitespace })
        guard !TextFile.isDamaged(line.unicodeScalars) else {
            throw ZooKeeperError(.badConfiguration, message: "\(idPath):1: \(TextFile.refusal)")
        }
        guard let number = Int64(line) else {
            throw ZooKeeperError(
                .badConfiguration, message: "\(idPath): must hold a whole number, found \"\(line.prefix(40))\"")
        }
        return ServerID(rawValue: number)
    }

    /// Uses the directories that Apache's server created from the same lines, if they exist. Apache's server treats
    /// quotes and comments as part of a name and reads the file as ISO 8859-1, so its data would otherwise appear to be
    /// gone.
    mutating func takeFolders(of parser: ConfigurationParser) -> [String] {
        var warnings: [String] = []
        func folder(_ key: String, _ meant: String?) -> String? {
            guard let written = parser.folders[key], let meant else { return meant }
            let asJava = String(String.UnicodeScalarView(written.utf8.lazy.map { Unicode.Scalar($0) }))
            var disk = FileDisk()
            // A path that cannot be accessed is treated as missing.
            guard let found = [written, asJava].first(where: { $0 != meant && (try? disk.exists($0)) == true }) else {
                return meant
            }
            warnings.append(
                "\(parser.reader.place(parser.origin(of: key))): \(key) is the folder \(found), which already exists")
            return found
        }
        dataDirectory = folder("dataDir", dataDirectory) ?? dataDirectory
        separateLogDirectory = folder("dataLogDir", separateLogDirectory)
        return warnings
    }

    static func read(_ path: String) throws(ZooKeeperError) -> [UInt8]? {
        do {
            return try ConfigurationFiles.read(path)
        } catch {
            throw ZooKeeperError(.badConfiguration, message: error.description)
        }
    }
}
