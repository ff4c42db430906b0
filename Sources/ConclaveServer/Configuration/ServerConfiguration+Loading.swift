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
        try load(file: file, javaOptions: JavaOptions())
    }

    /// - Parameter javaOptions: they count where the file says nothing.
    package static func load(
        file: String, javaOptions: JavaOptions
    ) throws(ZooKeeperError) -> (configuration: ServerConfiguration, warnings: [String]) {
        var parser = ConfigurationParser(file: file)
        try parser.take(properties(of: file, required(file)))
        let files = ConfigurationFiles(main: file)
        if let dynamic = parser.dynamicFile {
            let bytes = try required(dynamic.path)
            try parser.takeDynamic(
                properties(of: dynamic.path, bytes), version: DynamicFile.version(ofFileNamed: dynamic.path))
            // As long as the list stands in the main file, a change cannot have been under way.
            if let bytes = try read(files.next) {
                try parser.takePending(properties(of: files.next, bytes), file: files.next)
            }
        }
        javaOptions.apply(to: &parser)
        var (configuration, warnings) = try parser.finish()
        configuration.ensemble?.files = files
        warnings += configuration.takeFolders(of: parser)
        // Members of ensembles are told when it is known which one this is.
        if configuration.ensemble == nil, HostText.isLoopback(configuration.clientAddress),
            parser.line(of: "clientPortAddress") == 0, configuration.security.secureAddress == nil
        {
            let line = parser.line(of: configuration.hasPlainPort ? "clientPort" : "secureClientPort")
            warnings.append("\(file):\(line): \(Self.onlyLocal(configuration.clientAddress))")
        }
        warnings += try configuration.identify()
        return (configuration, warnings)
    }

    /// Settles which member of its ensemble a server is: the one that the settings name, or else the one that the file
    /// `myid` in its data directory names, a whole number in the first line. Nothing happens to a server that stands
    /// alone, or the second time. Blocks.
    package mutating func identify() throws(ZooKeeperError) -> [String] {
        guard let ensemble else { return [] }
        if let id = ensemble.myID { return try identify(as: id) }
        let path = dataDirectory + (dataDirectory.hasSuffix("/") ? "" : "/") + "myid"
        guard let bytes = try Self.read(path) else {
            let text = "the file is missing: it holds the number N of this server's line server.N"
            throw ZooKeeperError(.badConfiguration, message: "\(path): \(text)")
        }
        let lines = Properties.text(of: bytes)
            .split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        let line = String(lines[0].filter { !$0.isWhitespace })
        guard let number = Int64(line) else {
            throw ZooKeeperError(
                .badConfiguration, message: "\(path): must hold a whole number, found \"\(line.prefix(40))\"")
        }
        do throws(ZooKeeperError) {
            return try identify(as: ServerID(rawValue: number))
        } catch {
            // What contradicts another line names that line itself.
            guard ensemble.configuration.member(ServerID(rawValue: number)) == nil else { throw error }
            throw ZooKeeperError(.badConfiguration, message: "\(path): \(error.message)")
        }
    }

    /// Takes the folders that Apache's server has made of the same lines, if they are there: it takes quotes and comments for a
    /// part of a name, and every file for ISO 8859-1. The data would seem to be gone otherwise.
    private mutating func takeFolders(of parser: ConfigurationParser) -> [String] {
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
                "\(parser.reader.file):\(parser.line(of: key)): \(key) is the folder \(found), which is there")
            return found
        }
        dataDirectory = folder("dataDir", dataDirectory) ?? dataDirectory
        separateLogDirectory = folder("dataLogDir", separateLogDirectory)
        return warnings
    }

    private static func required(_ path: String) throws(ZooKeeperError) -> [UInt8] {
        guard let bytes = try read(path) else {
            throw ZooKeeperError(.badConfiguration, message: "\(path): No such file or directory")
        }
        return bytes
    }

    private static func read(_ path: String) throws(ZooKeeperError) -> [UInt8]? {
        do {
            return try ConfigurationFiles.read(path)
        } catch {
            throw ZooKeeperError(.badConfiguration, message: error.description)
        }
    }
}
