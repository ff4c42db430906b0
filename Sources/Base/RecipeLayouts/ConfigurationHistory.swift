import ConclaveCore

/// The rule by which the library, the tool and the console keep the history of a value.
///
/// A history belongs to its value. Its node `history` stores the limit, as in `limit=20`, and has an entry for each
/// recorded version, which has the value's readers. A writer that records a change also records the value that it replaces.
package enum ConfigurationHistory {
    /// The most versions that a history keeps. It is also the limit of a history that stores none.
    package static let largestLimit = 10_000
    /// How many old entries one change deletes.
    package static let deletionLimit = 100

    private static let prefix = Array("limit=".utf8)

    /// Returns the data of the node `history` that stores a limit.
    package static func data(limit: Int) -> [UInt8] { limit == largestLimit ? [] : prefix + "\(limit)".utf8 }

    /// Returns the limit in the data of the node `history`, or `nil` if it has none.
    package static func limit(in data: [UInt8]) -> Int? {
        let number = data.starts(with: prefix) ? Int(String(decoding: data[prefix.count...], as: UTF8.self)) : nil
        return number.flatMap { (1...largestLimit).contains($0) ? $0 : nil }
    }

    /// Returns whether a value must be recorded before it is replaced. A node that was only created has no value.
    package static func lacks(_ value: Stat, among entries: [VersionName], limit: Int) -> Bool {
        limit > 1 && (value.version != 0 || value.dataLength > 0) && !entries.contains(VersionName(value.version))
    }

    /// Returns the entries to delete when `new` is added, oldest first. Entries with higher versions count as the oldest,
    /// because they are left from before the value was copied or created again.
    package static func surplus(among entries: [VersionName], adding new: VersionName, limit: Int) -> [VersionName] {
        func age(_ entry: VersionName) -> UInt32 { UInt32(bitPattern: new.version &- entry.version) }
        return Array(
            entries.filter { $0 != new }.sorted { age($0) > age($1) }.dropLast(limit - 1).prefix(deletionLimit))
    }

    /// Returns the ACL of an entry on servers with `conclave.openNodes=refuse`, where everybody may at most read a new node.
    /// Elsewhere an entry has its value's ACL, because a mirror without a login copies only nodes that are fully open.
    package static func closedACL(for value: [ACL]) -> [ACL] {
        value.map { $0.identity == .anyone ? ACL($0.permissions.intersection(.read), for: .anyone) : $0 }
    }

    /// Returns a warning if the ACLs of a history's nodes name a writer that the value's does not. ACLs are not
    /// inherited, so that may be a client that has lost its access to the value.
    package static func warning(aboutWritersIn history: [ACL], of value: [ACL]) -> String? {
        // The servers hide password hashes from a client that may not administer the node, so only users are compared.
        func writers(_ acl: [ACL]) -> [String] {
            acl.filter { !$0.permissions.isSubset(of: .read) }.map(\.identity).map {
                "\($0.scheme):\($0.scheme == "digest" ? String($0.id.prefix { $0 != ":" }) : $0.id)"
            }
        }
        let allowed = Set(writers(value))
        guard !value.grantsChangesToEverybody, let other = writers(history).first(where: { !allowed.contains($0) })
        else { return nil }
        return "\(other) may change the history, but the value's ACL does not name it as a writer"
    }

    /// Returns whether a node `history` that stores no limit is a history, so that the tool and the console continue it.
    ///
    /// Its children could also be an application's sequential nodes. A revision could then take the next sequence
    /// number and block all further sequential creates. A real history is numbered like sequential nodes only if it was
    /// created together with its value, or is a copy of such a history.
    ///
    /// - Parameter holdsValue: whether the newest child has the same data as the value, and that data is not empty.
    package static func isHistory(_ history: Stat, newest: VersionName, of value: Stat, holdsValue: Bool) -> Bool {
        guard newest.version <= value.version else { return false }
        return newest.version >= SequentialName.nextNumber(below: history) || history.czxid == value.czxid || holdsValue
    }
}
