import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// What is written to publish a revision: the value and its entry in the history in one transaction, so the history never
/// shows a revision that was not published and lacks none that was.
///
/// Entries beyond the limit are deleted with it. A large value leaves no room for the deletions, which then follow in the
/// background: what could be published once can be published again.
struct RevisionWrite: Sendable {
    let operations: [WriteOperation]
    /// The paths of entries that go when the new one is there.
    let leftovers: [String]
    /// The versions in the history afterwards, if there is no gap between them.
    let kept: ClosedRange<Int32>?

    /// The path of the history below that of a value.
    static func history(of path: String) -> String { ConfigurationChild.history.path(below: path) }

    /// The path of an entry.
    static func entry(_ version: Int32, of path: String) -> String {
        NodePath.text(of: VersionName(version).text, below: history(of: path))
    }

    /// The first revision, which makes the node and its history.
    init(first bytes: [UInt8], at path: String, acl: [ACL] = .clientDefault) {
        operations = [
            .create(path, bytes, acl: acl), .create(Self.history(of: path), [], acl: acl),
            .create(Self.entry(0, of: path), bytes, acl: acl),
        ]
        (leftovers, kept) = ([], 0...0)
    }

    /// A revision in the place of another.
    ///
    /// - Parameters:
    ///   - version: that of the revision that must be there.
    ///   - names: what is in the history.
    ///   - limit: how many entries are kept, at least 1.
    init(
        _ bytes: [UInt8], at path: String, over version: Int32, names: [String], limit: Int, acl: [ACL] = .clientDefault
    ) {
        let new = version &+ 1
        let versions = names.compactMap { VersionName($0)?.version }
        let old = versions.filter { $0 != new }.sorted { UInt32(bitPattern: $0) < UInt32(bitPattern: $1) }
        let surplus = old.dropLast(limit - 1).prefix(RecipeLimits.deletedRevisions.value).map {
            Self.entry($0, of: path)
        }
        let oldest = old.dropFirst(surplus.count).first ?? new
        let isWhole = 0 <= oldest && oldest <= new && Int(new - oldest) == old.count - surplus.count
        kept = isWhole ? oldest...new : nil
        let isLarge = bytes.count >= RecipeLimits.largeItem.value
        leftovers = isLarge ? surplus : []
        var doomed = isLarge ? [] : surplus
        // It can only be left from somebody who wrote it by hand.
        if versions.contains(new) { doomed.append(Self.entry(new, of: path)) }
        operations =
            [.setData(path, bytes, version: version)] + doomed.map { .delete($0) }
            + [.create(Self.entry(new, of: path), bytes, acl: acl)]
    }
}
