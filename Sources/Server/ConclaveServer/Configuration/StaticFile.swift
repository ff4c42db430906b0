import ConclaveConsensus
import ConclaveCore

/// Rewrites the main configuration file after a reconfiguration, which moves the server list to a separate file.
///
/// All other lines keep their comments, order and spelling.
struct StaticFile {
    /// What the rewrite does with `clientPort` and `clientPortAddress`.
    enum ClientLines {
        case kept
        /// The keys are removed, because the server list now gives the client address.
        case dropped
        /// The keys override the server list from now on. If an address is given, they are set to it.
        case pinned((host: String, port: Int)?)
    }

    private let bytes: [UInt8]
    private let properties: Properties

    init(_ bytes: [UInt8]) throws(Properties.SyntaxError) {
        self.bytes = bytes
        properties = try Properties(bytes: bytes)
    }

    /// Whether this file contains the server list.
    var holdsList: Bool { properties.entries.contains { ServerList.contains(key: $0.key) } }

    /// Whether ``naming(dynamicFile:_:)`` can change the line of a key.
    static func mayRewrite(_ key: String) -> Bool {
        ServerList.contains(key: key)
            || ["dynamicConfigFile", "peerType", "clientPort", "clientPortAddress", "conclave.ignoreListedClientPort"]
                .contains(key)
    }

    /// Returns the file's contents with the server list replaced by a `dynamicConfigFile` line.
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

    /// Splits the bytes into lines, keeping the line endings. The line numbers match those of the decoded text, because
    /// decoding keeps every CR and LF byte, even beside invalid bytes.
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

    /// Escapes a value to plain ASCII, so that Java reads it back unchanged whichever encoding it assumes.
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
