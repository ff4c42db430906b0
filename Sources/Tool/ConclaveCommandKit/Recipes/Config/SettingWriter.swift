import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Recipes

/// Publishes the value of `config set` or `config rollback`.
/// Like the console, it continues a history that the value already has; see ``ConfigurationHistory``.
struct SettingWriter {
    typealias Value = SharedConfiguration<[UInt8]>

    let client: ZooKeeperClient
    let path: String
    /// The number that `--history` has given, if any.
    let historyLimit: Int?
    let expectation: Value.Expectation
    let trial: SettingTrial?
    let warn: (String) -> Void

    func replace(with bytes: [UInt8]) async throws -> ConfigurationRevision<[UInt8]> {
        let old = try await readIfAllowed()
        for warning in SettingEdit(replacing: old?.bytes ?? [], with: bytes, at: path).warnings { warn(warning) }
        return try await publish(bytes, expecting: expectation)
    }

    /// Applies a merge patch to the stored value, and starts again if another client writes in between. A trial
    /// fails instead, because its replica has not tried the new result.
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
                return try await publish(edit.bytes, expecting: found)
            } catch let error as ZooKeeperError
                where trial == nil && error.path == path
                && (old == nil ? [.nodeExists] : [.badVersion, .noNode]).contains(error.code)
            {
                // Another writer has succeeded, so retrying cannot livelock.
            }
        }
    }

    func rollBack(to version: Int32) async throws -> ConfigurationRevision<[UInt8]> {
        try await write(isHistoryCertain: true) { try await $0.rollBack(to: version, expecting: expectation) }
    }

    private func publish(_ bytes: [UInt8], expecting expectation: Value.Expectation) async throws
        -> ConfigurationRevision<[UInt8]>
    {
        guard let trial else { return try await write { try await $0.publish(bytes, expecting: expectation) } }
        return try await trial.run(bytes, of: Value(client, at: path), expecting: expectation) { state in
            try await write { try await $0.publish(bytes, expecting: state) }
        }
    }

    private func write(
        isHistoryCertain: Bool = false, _ publish: (Value) async throws -> ConfigurationRevision<[UInt8]>
    ) async throws -> ConfigurationRevision<[UInt8]> {
        do {
            let limit = if let historyLimit { historyLimit } else { try await storedLimit(isHistoryCertain) }
            if limit > 0 { return try await publish(Value(client, at: path, options: .init(historyLimit: limit))) }
        } catch let error as ZooKeeperError
            where historyLimit == nil && [.noAuth, .invalidACL, .badArguments, .quotaExceeded].contains(error.code)
        {
            // A write that is possible by itself must not fail because of a history that the user has not asked for.
            let revision = try await publish(Value(client, at: path))
            warn("the new version cannot be added to the history: \(error)")
            return revision
        }
        return try await publish(Value(client, at: path))
    }

    /// A client may be allowed to write a node that it may not read.
    private func readIfAllowed() async throws(ZooKeeperError) -> NodeData? {
        do {
            return try await client.dataIfPresent(at: path)
        } catch let error where error.code == .noAuth {
            return nil
        }
    }

    /// Returns the limit of the value's history, or 0 if it has none.
    private func storedLimit(_ isHistoryCertain: Bool) async throws -> Int {
        let folder = ConfigurationChild.history.path(below: path)
        guard let data = try await client.dataIfPresent(at: folder)?.bytes else { return 0 }
        if let limit = ConfigurationHistory.limit(in: data) { return limit }
        if isHistoryCertain { return ConfigurationHistory.largestLimit }
        let history = try await client.children(of: folder)
        guard let newest = history.names.max().flatMap({ VersionName($0) }) else { return 0 }
        // The data only breaks a tie, and an entry may be closed to this client.
        let entry = try? await client.dataIfPresent(at: NodePath.text(of: newest.text, below: folder))
        // The value is read last, so that a concurrent publication cannot make the history seem ahead of it.
        guard let value = try await readIfAllowed() else { return 0 }
        let holdsValue = !value.bytes.isEmpty && entry?.bytes == value.bytes
        let isHistory = ConfigurationHistory.isHistory(
            history.stat, newest: newest, of: value.stat, holdsValue: holdsValue)
        return isHistory ? ConfigurationHistory.largestLimit : 0
    }
}
