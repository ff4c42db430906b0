import ConclaveConsensus
import ConclaveCore
import ConclaveSystem

extension ServerConfiguration {
    /// Reads a configuration file and, for a member of an ensemble, the files that go with it: the list of servers if
    /// it stands in a file of its own (`dynamicConfigFile`), a change that was under way (`<file>.dynamic.next`), and
    /// the number of this server (`myid` in the data directory). Blocks.
    ///
    /// Relative paths start at the working directory. Nothing is written.
    /// - Returns: as ``parse(text:file:)``.
    /// - Throws: ``ZooKeeperError/Code/badConfiguration``; the message names file, line, key, value and what is
    ///   allowed.
    public static func load(
        file: String
    ) throws(ZooKeeperError) -> (configuration: ServerConfiguration, warnings: [String]) {
        var warnings: [String] = []
        let loaded = try ConfigurationSource(file: file).load(warnings: &warnings)
        return (loaded.configuration, warnings)
    }

    /// Settles which member of its ensemble a server is: the one that the settings name, or else the one that the file
    /// `myid` in its data directory names, a whole number in the first line. Nothing happens to a server that stands
    /// alone, or the second time. Blocks.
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
            // What contradicts another line names that line itself.
            guard ensemble.configuration.member(id) == nil else { throw error }
            throw ZooKeeperError(.badConfiguration, message: "\(idPath): \(error.message)")
        }
    }

    var idPath: String { dataDirectory + (dataDirectory.hasSuffix("/") ? "" : "/") + "myid" }

    /// `nil` if there is no file `myid`. Blocks.
    func storedID() throws(ZooKeeperError) -> ServerID? {
        guard let bytes = try Self.read(idPath) else { return nil }
        let lines = Properties.text(of: bytes)
            .split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        let line = String(lines[0].filter { !$0.isWhitespace })
        guard let number = Int64(line) else {
            throw ZooKeeperError(
                .badConfiguration, message: "\(idPath): must hold a whole number, found \"\(line.prefix(40))\"")
        }
        return ServerID(rawValue: number)
    }

    /// Takes the folders that Apache's server has made of the same lines, if they are there: it takes quotes and comments for a
    /// part of a name, and every file for ISO 8859-1. The data would seem to be gone otherwise.
    mutating func takeFolders(of parser: ConfigurationParser) -> [String] {
        var warnings: [String] = []
        func folder(_ key: String, _ meant: String?) -> String? {
            guard let written = parser.folders[key], let meant else { return meant }
            let asJava = String(String.UnicodeScalarView(written.utf8.lazy.map { Unicode.Scalar($0) }))
            var disk = FileDisk()
            // What cannot be looked at is nobody's data.
            guard let found = [written, asJava].first(where: { $0 != meant && (try? disk.exists($0)) == true }) else {
                return meant
            }
            warnings.append(
                "\(parser.reader.place(parser.line(of: key))): \(key) is the folder \(found), which is there")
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
