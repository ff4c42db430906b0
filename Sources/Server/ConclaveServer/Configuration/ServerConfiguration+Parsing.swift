import ConclaveCore
import ConclaveReplica

extension ServerConfiguration {
    /// Reads the text of a configuration file in Apache ZooKeeper's format (Java properties).
    ///
    /// The keys are those of Apache's `zoo.cfg`, optionally with the prefix `zookeeper.` of Java system properties. If
    /// a key is repeated, the last line wins. Use ``load(file:)`` for a file that sets `dynamicConfigFile`.
    ///
    /// - Parameters:
    ///   - text: the contents of the file.
    ///   - file: the file name to use in messages.
    /// - Returns: the configuration, with a warning for every unknown, repeated or unsupported key and for every
    ///   setting that weakens a guarantee.
    /// - Throws: ``ZooKeeperError/Code/badConfiguration``; the message names file, line, key, value and what is
    ///   allowed. A misspelt key that would protect the server, such as `enforce.auth.enable`, is an error too.
    public static func parse(
        text: String, file: String
    ) throws(ZooKeeperError) -> (configuration: ServerConfiguration, warnings: [String]) {
        var parser = ConfigurationParser(file: file)
        try parser.take(properties(of: file) { () throws(Properties.SyntaxError) in try Properties(text: text) })
        return try parser.finish()
    }

    /// Reads a configuration file from its bytes, which are UTF-8. See ``parse(text:file:)``.
    package static func parse(
        bytes: [UInt8], file: String
    ) throws(ZooKeeperError) -> (configuration: ServerConfiguration, warnings: [String]) {
        var parser = ConfigurationParser(file: file)
        try parser.take(properties(of: file, bytes))
        return try parser.finish()
    }

    /// Reads the short form of Apache's server command: `CLIENT-PORT DATA-DIR [TICK-TIME] [CONNECTIONS-PER-ADDRESS]`.
    package static func parse(arguments: [String]) throws(ZooKeeperError) -> ServerConfiguration {
        guard (2...4).contains(arguments.count) else {
            let form = "CLIENT-PORT DATA-DIR [TICK-TIME] [CONNECTIONS-PER-ADDRESS]"
            throw ZooKeeperError(.badConfiguration, message: "expected \(form), found \(arguments.count) arguments")
        }
        var parser = ConfigurationParser(file: "command line")
        let keys = ["clientPort", "dataDir", "tickTime", "maxClientCnxns"]
        for (number, argument) in arguments.enumerated() {
            try parser.take(ConfigurationEntry(key: keys[number], value: argument, origin: .line(number + 1)))
        }
        return try parser.finish().configuration
    }

    static func properties(of file: String, _ bytes: [UInt8]) throws(ZooKeeperError) -> Properties {
        try properties(of: file) { () throws(Properties.SyntaxError) in try Properties(bytes: bytes) }
    }

    private static func properties(
        of file: String, _ read: () throws(Properties.SyntaxError) -> Properties
    ) throws(ZooKeeperError) -> Properties {
        do {
            return try read()
        } catch {
            throw ZooKeeperError(.badConfiguration, message: "\(file):\(error.line): \(error.message)")
        }
    }
}

extension ServerConfiguration {
    /// Exposes the throttle's `Int64` interval as the `Int` that the key table needs.
    var throttleFillMilliseconds: Int {
        get { Int(connectionThrottle.fillMilliseconds) }
        set { connectionThrottle.fillMilliseconds = Int64(newValue) }
    }
    var throttleFreezeMilliseconds: Int {
        get { Int(connectionThrottle.freezeMilliseconds) }
        set { connectionThrottle.freezeMilliseconds = Int64(newValue) }
    }
}
