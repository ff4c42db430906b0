import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// The transaction that adds a revision to a ``ConfigurationHistory``.
///
/// The transaction also deletes entries beyond the history limit. For a large value the deletions follow in the
/// background instead, so that a value that once fitted the request size limit always fits.
struct RevisionWrite: Sendable {
    let operations: [WriteOperation]
    /// The paths of old entries that the caller must delete after the transaction has succeeded.
    let leftovers: [String]

    /// Returns the path of the history node for the value at `path`.
    static func history(of path: String) -> String { ConfigurationChild.history.path(below: path) }

    /// Returns the path of the history entry for a version.
    static func entry(_ version: Int32, of path: String) -> String {
        NodePath.text(of: VersionName(version).text, below: history(of: path))
    }

    /// Throws if a recorded node has been written after its creation, which no publisher does.
    static func requireUnaltered(_ stat: Stat, at path: String) throws(ZooKeeperError) {
        guard stat.version != 0 else { return }
        throw ZooKeeperError(.dataInconsistency, path: path, message: "the node was altered after its publication")
    }

    /// Returns the ACL of a new history node, with which every client that may write the value can also record it.
    static func historyACL(for value: [ACL]) -> [ACL] {
        value.map {
            ACL($0.permissions.union($0.permissions.contains(.write) ? [.create, .delete] : []), for: $0.identity)
        }
    }

    /// Builds the transaction for the first revision, which creates the node and its history.
    init(first bytes: [UInt8], at path: String, limit: Int, acl: [ACL] = .clientDefault) {
        operations = [
            .create(path, bytes, acl: acl),
            .create(Self.history(of: path), ConfigurationHistory.data(limit: limit), acl: Self.historyACL(for: acl)),
            .create(Self.entry(0, of: path), bytes, acl: acl),
        ]
        leftovers = []
    }

    /// Builds the transaction that records `bytes` as `version`, in place of any entry that this version has.
    ///
    /// - Parameter step: gives the value this version, or checks that it has it. It is followed by `checks`.
    init(
        _ bytes: [UInt8], as version: Int32, of path: String, after step: WriteOperation, checks: [WriteOperation] = [],
        entries: [VersionName],
        limit: Int, acl: [ACL] = .clientDefault
    ) {
        let (new, isLarge) = (VersionName(version), bytes.count >= RecipeLimits.largeItem.value)
        let surplus = ConfigurationHistory.surplus(among: entries, adding: new, limit: limit)
        leftovers = isLarge ? surplus.map { Self.entry($0.version, of: path) } : []
        let deletions = (isLarge ? [] : surplus) + entries.filter { $0 == new }
        operations =
            [step] + checks + deletions.map { .delete(Self.entry($0.version, of: path)) }
            + [.create(Self.entry(version, of: path), bytes, acl: acl)]
    }

    /// Writes and records the successor of `version`, and records that version's bytes too if they are given.
    static func record(
        _ bytes: [UInt8], replacing replaced: [UInt8]?, of version: Int32, at path: String, entries: [VersionName],
        limit: Int, acl: [ACL], _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Stat {
        let old = VersionName(version)
        let check = WriteOperation.check(path, version: version == WriteOperation.anyVersion ? nil : version)
        let late = replaced.map {
            Self($0, as: version, of: path, after: check, entries: entries, limit: .max, acl: acl)
        }
        let write = WriteOperation.replacing(path, by: bytes, atVersion: version)
        let new = Self(
            bytes, as: version &+ 1, of: path, after: write[0], checks: Array(write.dropFirst()),
            entries: late == nil || entries.contains(old) ? entries : entries + [old], limit: limit, acl: acl)
        var operations = (late?.operations ?? []) + new.operations
        do throws(ZooKeeperError) {
            // A large value gets a transaction of its own, because it may not fit into a request beside its successor.
            if let late, let replaced, replaced.count + 2 * bytes.count >= RecipeLimits.largeItem.value {
                _ = try await attempt.client.transaction(late.operations)
                operations = new.operations
            }
            let result = try await attempt.client.transaction(operations)[operations.count - new.operations.count]
            for entry in new.leftovers { attempt.removePersistent(entry) }
            guard case .dataSet(let stat) = result else { throw ZooKeeperError(.protocolViolation, path: path) }
            return stat
        } catch let error where error.code == .invalidACL && acl != ConfigurationHistory.closedACL(for: acl) {
            return try await record(
                bytes, replacing: replaced, of: version, at: path, entries: entries, limit: limit,
                acl: ConfigurationHistory.closedACL(for: acl), attempt)
        }
    }
}
