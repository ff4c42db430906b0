import ConclaveConsensus
import ConclaveCore

/// The main configuration file as a text that the server itself changes: when the ensemble was reconfigured, the list
/// of servers moves into a file of its own.
///
/// Comments, order and spelling of everything else stay as their author left them; only UTF-16 becomes UTF-8.
struct StaticFile {
    /// What becomes of the lines that say where clients connect without TLS.
    enum ClientLines {
        case kept
        /// The list says it.
        case dropped
        /// They count whatever the list says, and get this address if there is one.
        case pinned((host: String, port: Int)?)
    }

    private let bytes: [UInt8]
    private let properties: Properties

    init(_ bytes: [UInt8]) throws(Properties.SyntaxError) {
        self.bytes = Properties.singleBytes(bytes)
        properties = try Properties(bytes: self.bytes)
    }

    /// Whether the list of servers stands in this file.
    var holdsList: Bool { properties.entries.contains { ServerList.contains(key: $0.key) } }

    /// Whether ``naming(dynamicFile:_:)`` can change the line of a key.
    static func mayRewrite(_ key: String) -> Bool {
        ServerList.contains(key: key)
            || ["dynamicConfigFile", "peerType", "clientPort", "clientPortAddress", "conclave.ignoreListedClientPort"]
                .contains(key)
    }

    /// The file without a list of servers, and with the name of the file that holds it instead.
    func naming(dynamicFile path: String, _ clients: ClientLines) -> [UInt8] {
        var (replaced, added) = (["dynamicConfigFile", "peerType"], "")
        switch clients {
        case .kept: break
        case .dropped: replaced += ["clientPort", "clientPortAddress"]
        case .pinned(let address):
            if let address {
                replaced += ["clientPort", "clientPortAddress"]
                added += "clientPort=\(address.port)\nclientPortAddress=\(address.host)\n"
            }
            replaced.append("conclave.ignoreListedClientPort")
            added += "conclave.ignoreListedClientPort=true\n"
        }
        var dropped: Set<Int> = []
        for entry in properties.entries
        where ServerList.contains(key: entry.key) || replaced.contains(ConfigurationKey.find(entry.key)?.name ?? "") {
            dropped.formUnion(entry.line...entry.lastLine)
        }
        var result: [UInt8] = []
        result.reserveCapacity(bytes.count + path.utf8.count + 32)
        for (index, line) in naturalLines().enumerated() where !dropped.contains(index + 1) {
            result.append(contentsOf: line)
        }
        if let last = result.last, last != UInt8(ascii: "\n"), last != UInt8(ascii: "\r") {
            result.append(UInt8(ascii: "\n"))
        }
        result.append(contentsOf: "\(added)dynamicConfigFile=\(Self.escaped(path))\n".utf8)
        return result
    }

    /// Lines with what ends them. Their numbers are those of the characters' lines: neither encoding has other bytes
    /// that look like the end of a line.
    private func naturalLines() -> [ArraySlice<UInt8>] {
        var lines: [ArraySlice<UInt8>] = []
        var start = 0
        var index = 0
        while index < bytes.count {
            let isReturn = bytes[index] == UInt8(ascii: "\r")
            if isReturn || bytes[index] == UInt8(ascii: "\n") {
                if isReturn, index + 1 < bytes.count, bytes[index + 1] == UInt8(ascii: "\n") { index += 1 }
                lines.append(bytes[start...index])
                start = index + 1
            }
            index += 1
        }
        if start < bytes.count { lines.append(bytes[start...]) }
        return lines
    }

    /// A value that Java reads back as it was, whatever it takes the file's encoding for.
    static func escaped(_ value: String) -> String {
        var result = ""
        for unit in value.utf16 {
            switch unit {
            case 0x5C: result += #"\\"#
            case 0x20 where result.isEmpty: result += #"\ "#
            case 0x20..<0x7F: result.unicodeScalars.append(Unicode.Scalar(UInt8(unit)))
            default:
                let digits = String(unit, radix: 16)
                result += #"\u"# + String(repeating: "0", count: 4 - digits.count) + digits
            }
        }
        return result
    }
}
