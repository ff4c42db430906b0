import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// The transaction that publishes a revision together with its history entry, so that the history holds exactly the
/// published revisions.
///
/// The transaction also deletes entries beyond the history limit. For a large value the deletions follow in the
/// background instead, so that a value that once fitted the request size limit always fits.
struct RevisionWrite: Sendable {
    let operations: [WriteOperation]
    /// The paths of old entries that the caller must delete after the transaction has succeeded.
    let leftovers: [String]
    /// The versions in the history after the write; `nil` if they are not contiguous.
    let kept: ClosedRange<Int32>?

    /// Returns the path of the history node for the value at `path`.
    static func history(of path: String) -> String { ConfigurationChild.history.path(below: path) }

    /// Returns the path of the history entry for a version.
    static func entry(_ version: Int32, of path: String) -> String {
        NodePath.text(of: VersionName(version).text, below: history(of: path))
    }

    /// Builds the transaction for the first revision, which creates the node and its history.
    init(first bytes: [UInt8], at path: String, acl: [ACL] = .clientDefault) {
        operations = [
            .create(path, bytes, acl: acl), .create(Self.history(of: path), [], acl: acl),
            .create(Self.entry(0, of: path), bytes, acl: acl),
        ]
        (leftovers, kept) = ([], 0...0)
    }

    /// Builds the transaction that replaces an existing revision.
    ///
    /// - Parameters:
    ///   - version: the version that the node must currently have.
    ///   - names: the names of the existing history entries.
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
        var deletions = isLarge ? [] : surplus
        // An entry for the new version can exist only if it was created manually. Replace it.
        if versions.contains(new) { deletions.append(Self.entry(new, of: path)) }
        operations =
            [.setData(path, bytes, version: version)] + deletions.map { .delete($0) }
            + [.create(Self.entry(new, of: path), bytes, acl: acl)]
    }
}
