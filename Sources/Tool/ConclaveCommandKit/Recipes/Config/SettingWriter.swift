import ConclaveClient
import ConclaveCore
import Recipes

/// Publishes the value of `config set` or `config rollback`.
struct SettingWriter {
    typealias Value = SharedConfiguration<[UInt8]>

    let client: ZooKeeperClient
    let path: String
    /// The number that `--history` has given, if any.
    let historyLimit: Int?
    let expectation: Value.Expectation
    let trial: SettingTrial?
    let warn: (String) -> Void

    func replace(with bytes: [UInt8]) async throws -> SharedConfiguration<[UInt8]>.Revision {
        let old = try await readIfAllowed()
        for warning in try SettingEdit(replacing: old?.bytes ?? [], with: bytes, at: path).warnings { warn(warning) }
        return try await publish(bytes, expecting: expectation)
    }

    /// Applies a merge patch to the stored value, and starts again if another client writes in between. A trial
    /// fails instead, because its replica has not tried the new result.
    func merge(_ patch: [UInt8]) async throws -> SharedConfiguration<[UInt8]>.Revision {
        var said: Set<String> = []
        var backoff = ConflictBackoff(on: client.runtime)
        while true {
            let old = try await client.dataIfPresent(at: path, consistency: .latest)
            backoff.willWrite(with: client)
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
                await backoff.conflicted()
            }
        }
    }

    func rollBack(to version: Int32) async throws -> SharedConfiguration<[UInt8]>.Revision {
        try await value.rollBack(to: version, expecting: expectation)
    }

    private var value: Value { Value(client, at: path, options: .init(historyLimit: historyLimit ?? 0)) }

    private func publish(_ bytes: [UInt8], expecting expectation: Value.Expectation) async throws
        -> SharedConfiguration<[UInt8]>.Revision
    {
        guard let trial else { return try await value.publish(bytes, expecting: expectation) }
        return try await trial.publish(bytes, to: value, expecting: expectation)
    }

    /// A client may be allowed to write a node that it may not read.
    private func readIfAllowed() async throws(ZooKeeperError) -> NodeData? {
        do {
            return try await client.dataIfPresent(at: path)
        } catch let error where error.code == .noAuth {
            return nil
        }
    }
}
