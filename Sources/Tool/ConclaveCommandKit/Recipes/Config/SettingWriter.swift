import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Recipes

/// Publishes the value of `config set` or `config rollback`.
/// Like the console, it continues a history that the value already has.
struct SettingWriter {
    typealias Value = SharedConfiguration<[UInt8]>

    let client: ZooKeeperClient
    let path: String
    /// The number that `--history` has given, if any.
    let historyLimit: Int?
    let expectation: Value.Expectation
    let warn: (String) -> Void

    func replace(with bytes: [UInt8]) async throws -> ConfigurationRevision<[UInt8]> {
        let old = try await readIfAllowed()
        for warning in SettingEdit(replacing: old?.bytes ?? [], with: bytes, at: path).warnings { warn(warning) }
        return try await publish(bytes, over: old, expecting: expectation)
    }

    /// Applies a merge patch to the stored value, and starts again if another client writes in between.
    func merge(_ patch: [UInt8]) async throws -> ConfigurationRevision<[UInt8]> {
        var said: Set<String> = []
        while true {
            let old = try await client.dataIfPresent(at: path, consistency: .latest)
            let found: Value.Expectation = old.map { .version($0.stat.version) } ?? .nothing
            guard expectation == .anything || expectation == found else {
                let code: ZooKeeperError.Code =
                    old == nil ? .noNode : expectation == .nothing ? .nodeExists : .badVersion
                throw ZooKeeperError(code, path: path)
            }
            let edit = try SettingEdit(merging: patch, into: old?.bytes ?? [], at: path)
            for warning in edit.warnings where said.insert(warning).inserted { warn(warning) }
            do {
                return try await publish(edit.bytes, over: old, expecting: found)
            } catch let error as ZooKeeperError
                where error.path == path && (old == nil ? [.nodeExists] : [.badVersion, .noNode]).contains(error.code)
            {
                // Another writer has succeeded, so retrying cannot livelock.
            }
        }
    }

    private func publish(
        _ bytes: [UInt8], over old: NodeData?, expecting expectation: Value.Expectation
    ) async throws -> ConfigurationRevision<[UInt8]> {
        do {
            if let value = try await continuingHistory(of: old) {
                return try await value.publish(bytes, expecting: expectation)
            }
        } catch let error as ZooKeeperError
            where [.noAuth, .invalidACL, .badArguments, .quotaExceeded].contains(error.code)
        {
            guard historyLimit == nil else { throw error }
            // A write that is possible by itself must not fail because of a history that the user has not asked for.
            warn("the new version cannot be added to the history: \(error)")
        }
        return try await Value(client, at: path, options: .init(historyLimit: historyLimit ?? 0)).publish(
            bytes, expecting: expectation)
    }

    func rollBack(to version: Int32) async throws -> ConfigurationRevision<[UInt8]> {
        let value = try await continuingHistory(of: readIfAllowed()) ?? Value(client, at: path, options: keeping)
        return try await value.rollBack(to: version, expecting: expectation)
    }

    /// The publishers' limit is not stored in the tree. The next publisher trims the history to it.
    private var keeping: ConfigurationOptions<[UInt8]> { .init(historyLimit: historyLimit ?? VersionName.historyLimit) }

    /// A client may be allowed to write a node that it may not read.
    private func readIfAllowed() async throws(ZooKeeperError) -> NodeData? {
        do {
            return try await client.dataIfPresent(at: path)
        } catch let error where error.code == .noAuth {
            return nil
        }
    }

    private func continuingHistory(of old: NodeData?) async throws -> Value? {
        guard let old, try await hasHistory(old) else { return nil }
        return Value(client, at: path, options: keeping, acl: try await entryACL())
    }

    private func hasHistory(_ value: NodeData) async throws -> Bool {
        guard value.stat.numChildren > 0 else { return false }
        let folder = ConfigurationChild.history.path(below: path)
        guard try await client.exists(folder) != nil else { return false }
        let history = try await client.children(of: folder)
        guard let newest = history.names.max().flatMap({ VersionName($0) }) else { return false }
        // The data only breaks a tie, and an entry may be closed to this client.
        let entry = try? await client.dataIfPresent(at: NodePath.text(of: newest.text, below: folder))
        // The value is read again, so that a concurrent publication cannot make the history seem ahead of it.
        let value = try await client.dataIfPresent(at: path) ?? value
        let holdsValue = !value.bytes.isEmpty && entry?.bytes == value.bytes
        return newest.isNewest(ofHistory: history.stat, of: value.stat, holdsValue: holdsValue)
    }

    /// Returns the value's ACL, so that its copy in the history is no more widely readable. The servers hide password
    /// hashes from a client that may not administer the node, and such entries are given to this client instead.
    private func entryACL() async throws -> [ACL] {
        let acl = try await client.acl(of: path).acl
        let isPublic = acl.contains { $0.identity == .anyone && $0.permissions.contains(.read) }
        return acl.compactMap { entry in
            guard entry.identity.scheme == "digest", entry.identity.id.hasSuffix(":x") else { return entry }
            return isPublic ? nil : ACL(entry.permissions, for: .creator)
        }
    }
}
