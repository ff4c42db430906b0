import ConclaveCore

/// The rule by which the library, the tool and the console keep the history of a value.
///
/// A history belongs to its value. Its node `history` stores the limit, as in `limit=20`, and has an entry for each
/// recorded version, which gets the value's ACL. A writer that records a change also records the value that it replaces.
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

    /// Returns the entries to delete when `new` is added, oldest first.
    package static func surplus(among entries: [VersionName], adding new: VersionName, limit: Int) -> [VersionName] {
        let old = entries.filter { $0 != new }.sorted {
            UInt32(bitPattern: $0.version) < UInt32(bitPattern: $1.version)
        }
        return Array(old.dropLast(limit - 1).prefix(deletionLimit))
    }

    /// Returns why an entry must not be restored, or `nil` if it may be.
    ///
    /// ACLs are not inherited, so a client that has lost its access to the value can still replace entries. A
    /// history that is open to everybody is restored all the same, because earlier releases have made such histories.
    ///
    /// - Parameter history: the ACLs of the node `history` and of the entry.
    package static func objection(toRestoringFrom history: [ACL], into value: [ACL]) -> String? {
        func writers(_ acl: [ACL]) -> [Identity] { acl.filter { !$0.permissions.isSubset(of: .read) }.map(\.identity) }
        // The servers show `user:x` instead of `user:hash` to a client that may not administer the node.
        func hidden(_ identity: Identity) -> Identity {
            guard identity.scheme == "digest" else { return identity }
            return Identity(scheme: "digest", id: identity.id.prefix { $0 != ":" } + ":x")
        }
        let allowed = Set(writers(value) + writers(value).map(hidden) + [.anyone])
        let masked = Set(writers(value).filter { $0 == hidden($0) })
        guard !value.grantsChangesToEverybody,
            let stranger = writers(history).first(where: { !allowed.contains($0) && !masked.contains(hidden($0)) })
        else { return nil }
        return
            "\(stranger.scheme):\(hidden(stranger).id) may change the history but not the value; check the entry, and "
            + "then give the history the value's ACL with 'conclave acl set --recursive'"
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
