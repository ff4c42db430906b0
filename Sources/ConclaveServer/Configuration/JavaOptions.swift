import ConclaveCore

/// The options `-DNAME=VALUE` that Apache's scripts would hand to Java.
struct JavaOptions: Sendable {
    private struct Option {
        let variable: String
        let name: String
        let value: String
    }

    /// In the order of the scripts: of two with one name the later counts.
    private static let variables = ["SERVER_JVMFLAGS", "JVMFLAGS"]
    private static let loginFile = "java.security.auth.login.config"
    /// Java's own settings of TLS and Kerberos.
    private static let ofJava = [
        "javax.net.ssl.", "jdk.tls.", "jdk.certpath.", "com.sun.net.ssl.", "com.sun.security.", "java.security.krb5.",
        "java.security.properties", "ocsp.",
    ]
    /// They have lines beyond those of any file.
    private static let firstLine = 2 * ConfigurationFiles.sizeLimit

    private var options: [Option] = []
    /// The one option that a server does not start without, as in earlier releases.
    private var serversLoginFile: String?

    init(environment: [String: String]) {
        for variable in Self.variables {
            for word in environment[variable, default: ""].split(whereSeparator: \.isWhitespace) {
                // The scripts leave quotes in. Whoever has written them means the option all the same.
                let isQuoted = word.count > 1 && word.first == word.last && (word.first == "\"" || word.first == "'")
                let word = isQuoted ? word.dropFirst().dropLast() : word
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

    /// Adds the options to what a parser has read of a file. Each one for ZooKeeper takes effect, or is named in a warning.
    ///
    /// A file that can be used without them stays usable: the options that it cannot go with are left out. Blocks.
    func apply(to parser: inout ConfigurationParser) {
        parser.configuration.security.javaProperties = Dictionary(options.map { ($0.name, $0.value) }) { $1 }
        // A second = tells Java to read no other login files.
        let path = { (value: String) in String(value.drop { $0 == "=" }) }
        if parser.configuration.security.loginFile == nil {
            parser.configuration.security.loginFile = serversLoginFile.map(path)
        } else if serversLoginFile != nil {
            let text = "-D\(Self.loginFile) in \(Self.variables[0]) has no effect: conclave.loginFile counts"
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
        take(entries, into: &parser)
    }

    /// Takes all entries if the configuration can be used with them, else as many as it can; the others are named.
    private func take(_ entries: [Properties.Entry], into parser: inout ConfigurationParser) {
        var (taken, problems) = (parser, [Int: String]())
        func problem(with some: [Properties.Entry]) -> String? {
            taken = parser
            do {
                for entry in some { try taken.take(entry) }
                var trial = taken
                _ = try ServerSecurity(trial.finish().configuration)
                return nil
            } catch {
                return error.message
            }
        }
        guard !entries.isEmpty, problem(with: entries) != nil else { return parser = taken }
        // A file that cannot do without them gets them all, and the start tells what is wrong.
        let withAll = taken
        guard problem(with: []) == nil else { return parser = withAll }
        var fitting: [Properties.Entry] = []
        // Some need others, which may stand behind them.
        for _ in 0..<3 {
            for entry in entries where !fitting.contains(entry) {
                problems[entry.line] = problem(with: fitting + [entry])
                if problems[entry.line] == nil { fitting.append(entry) }
            }
        }
        _ = problem(with: fitting)
        for entry in entries {
            guard let message = problems[entry.line] else { continue }
            let reason = message.trimmingPrefix("\(parser.reader.origins[entry.line] ?? ""): ")
            let consequence = ConfigurationKey.consequence(without: entry.key)
            taken.reader.warn(
                entry.line, "-D\(options[entry.line - Self.firstLine].name) has no effect: \(reason)\(consequence)")
        }
        parser = taken
    }

    private static func isZooKeepers(_ name: String) -> Bool {
        name.hasPrefix(ConfigurationKey.prefix) || name.hasPrefix("jute.") || name == "readonlymode.enabled"
            || name.hasPrefix("znode.container.")
    }

    private func obstacle(to option: Option, _ parser: ConfigurationParser) -> String? {
        if option.name == Self.loginFile {
            return parser.line(of: "conclave.loginFile") > 0 ? "conclave.loginFile counts" : nil
        }
        if Self.ofJava.contains(where: option.name.hasPrefix) {
            return "there is no Java; TLS goes by the keys ssl.…, and Kerberos by KRB5_CONFIG"
        }
        guard Self.isZooKeepers(option.name) else { return nil }
        let name = String(option.name.trimmingPrefix(ConfigurationKey.prefix))
        if let variable = parser.reader.origins[parser.line(of: name)] { return "\(variable) counts" }
        if parser.line(of: name) > 0 { return "\(name) in line \(parser.line(of: name)) of the file counts" }
        // An unknown one is named when it is taken.
        guard let key = ConfigurationKey.find(option.name) else { return nil }
        // Such words give protection up, which an upgrade must not do.
        if case .word = key.effect { return "\(name) counts only in the file" }
        guard key.reading == .file else { return nil }
        return "\(name) counts only in the file\(ConfigurationKey.consequence(without: name))"
    }
}
