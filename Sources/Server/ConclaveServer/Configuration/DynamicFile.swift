import ConclaveCore

/// A file that holds the list of servers and nothing else.
///
/// `<file>.dynamic.<version>` holds one version of the list. `<file>.dynamic.next` holds a proposed list that is not
/// known to be committed, and gives its version in a `version` line.
struct DynamicFile {
    var list = ServerList()
    private(set) var reader: ValueReader
    private var origins: [String: ConfigurationEntry.Origin] = [:]

    init(file: String) { reader = ValueReader(file: file) }

    mutating func take(_ properties: Properties, versionIsAllowed: Bool) throws(ZooKeeperError) {
        for entry in properties.configurationEntries {
            if let earlier = origins.updateValue(entry.origin, forKey: entry.key) {
                reader.warn(entry.origin, "\(entry.key) is given again; \(reader.mention(earlier)) is ignored")
            }
            if ServerList.contains(key: entry.key) {
                try list.take(entry, reader)
            } else if entry.key == "version" {
                guard versionIsAllowed else { throw reader.bad(entry, "the version is given by the name of this file") }
                guard let version = Self.version(entry.value) else {
                    throw reader.bad(entry, "must be a hexadecimal number")
                }
                list.version = version
            } else {
                throw reader.bad(entry, "only server., group. and weight. are allowed in a file with a server list")
            }
        }
    }

    /// Parses the hexadecimal version after the last dot of a file name. Returns 0, the version of a list that was
    /// never reconfigured, if there is none.
    static func version(ofFileNamed name: String) -> Int64 {
        guard let dot = name.lastIndex(of: ".") else { return 0 }
        return version(String(name[name.index(after: dot)...])) ?? 0
    }

    private static func version(_ text: String) -> Int64? {
        guard text.first != "+", let bits = UInt64(text, radix: 16) else { return nil }
        return Int64(bitPattern: bits)
    }
}
