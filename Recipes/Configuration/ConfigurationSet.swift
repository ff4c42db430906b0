public import ConclaveClient
public import ConclaveCore
import RecipeLayouts

/// A set of values that change together atomically, so that a reader always sees the values of a single version.
///
/// ```swift
/// let routing = ConfigurationSet(client, at: "/config/routing")
/// try await routing.update { draft in
///     try draft.set("primary", to: "db-2")
///     try draft.set("weights", to: Weights(db1: 0, db2: 100))
/// }
/// for try await snapshot in routing.updates { apply(try snapshot.value(of: "weights", as: Weights.self)) }
/// ```
///
/// - **Guarantee**: a version is published atomically and never changes. If two publishers update the same version, one
///   succeeds and the other retries. A snapshot never mixes versions.
/// - **Layout**: the nodes `<path>/<number in ten digits>/<key>` hold a version. The data of `<path>`, called the
///   pointer, names the current version. One transaction creates a new version and switches the pointer.
/// - **Rollback** switches the pointer back with one write.
/// - **Cancellation**: a cancelled publication has an unknown outcome.
/// - **Lost connections**: readers wait for the next connection, and publishers throw.
/// - **Session loss**: all calls throw; with an `EnsembleClient` readers continue on the next session.
/// - **Limits**: a whole version is sent in one request, so it must fit the server's frame limit, 1 MiB by default.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: the pointer flip is a common pattern; the versioned transaction makes it safe for several publishers.
public struct ConfigurationSet: Sendable {
    let sessions: any SessionSource
    let path: String
    private let kept: Int
    private let acl: [ACL]

    private var client: ZooKeeperClient { sessions.session }

    /// Creates a handle for the set of values at a path.
    ///
    /// - Parameters:
    ///   - client: the session that reads and publishes.
    ///   - path: the node that points to the current version. It must not be used for anything else.
    ///   - kept: how many versions are kept for rollback, including the current one. At least 2 are kept, so that a
    ///     reader that has just read the pointer still finds that version.
    ///   - acl: the access control list of new nodes.
    public init(_ client: any SessionSource, at path: String, keeping kept: Int = 10, acl: [ACL] = .clientDefault) {
        sessions = client
        self.path = path
        self.kept = min(max(2, kept), RecipeLimits.history.value)
        self.acl = acl
    }

    /// Reads all values of the current version; `nil` if nothing has been published.
    ///
    /// - Parameter consistency: with `.latest`, the result reflects every version that was published before the call.
    public func current(consistency: ReadConsistency = .sequential) async throws(ZooKeeperError)
        -> ConfigurationSnapshot?
    {
        try await Attempt.run(sessions, at: path, acl: acl, afterLoss: .restarts) { attempt throws(ZooKeeperError) in
            if consistency == .latest {
                try await attempt.repeating { () throws(ZooKeeperError) in try await attempt.client.sync(path) }
            }
            return try await read(attempt)
        }
    }

    /// Publishes a new version derived from the current one. Retries whenever another client has published in between.
    ///
    /// - Parameter change: sets and removes keys; may run several times.
    /// - Throws: the error from `change`; `badArguments` for a key that is not a valid node name; the error of a failed
    ///   request. After `connectionLoss` the outcome is unknown.
    @discardableResult
    public func update(_ change: (inout ConfigurationSet.Draft) throws -> Void) async throws -> ConfigurationSnapshot {
        var backoff = ConflictBackoff(on: sessions.runtime)
        while true {
            let current = try await current()
            backoff.willWrite(with: client)
            var draft = ConfigurationSet.Draft(content: current?.content ?? [:])
            try change(&draft)
            if let new = try await publish(draft.content, over: current) { return new }
            await backoff.conflicted()
        }
    }

    /// Makes an earlier version current again, atomically for all keys.
    ///
    /// - Throws: `noNode` if that version is not kept any more, or `dataInconsistency` if one of its values was written
    ///   after its creation.
    /// - Cost: one request more than reading the version.
    public func rollBack(to number: Int) async throws(ZooKeeperError) {
        let version = name(of: number)
        for (key, value) in try await nodes(of: number, client) ?? [] {
            try RevisionWrite.requireUnaltered(value.stat, at: NodePath.text(of: key, below: node(version)))
        }
        try await client.transaction([.check(node(version)), .setData(path, Array(version.utf8))])
    }

    /// The numbers of the versions that are kept, the newest first. Cost: one request.
    public func versions() async throws(ZooKeeperError) -> [Int] {
        do throws(ZooKeeperError) {
            let names = try await sessions.ask { client throws(ZooKeeperError) in
                try await client.children(of: path).names
            }
            return names.compactMap(number).sorted(by: >)
        } catch let error where error.code == .noNode {
            return []
        }
    }

    private func name(of number: Int) -> String { VersionName(Int32(truncatingIfNeeded: number)).text }

    private func number(of name: String) -> Int? { VersionName(name).map { Int($0.version) } }

    private func node(_ name: String) -> String { NodePath.text(of: name, below: path) }

    // MARK: - Reading

    /// Reads the pointer, and then the version that it names. A published version never changes, so the separate reads
    /// form a consistent snapshot.
    private func read(_ attempt: Attempt) async throws(ZooKeeperError) -> ConfigurationSnapshot? {
        var vanished = 0
        return try await attempt.until { () throws(ZooKeeperError) -> ConfigurationSnapshot?? in
            guard let pointer = try await attempt.client.dataIfPresent(at: path), !pointer.bytes.isEmpty else {
                return .some(nil)
            }
            guard let number = number(of: String(decoding: pointer.bytes, as: UTF8.self)) else {
                throw ZooKeeperError(.dataInconsistency, path: path, message: "the node's data names no version")
            }
            if let nodes = try await nodes(of: number, attempt.client) {
                let content = Dictionary(nodes.map { (NodeName($0.key), $0.value.bytes) }) { first, _ in first }
                return ConfigurationSnapshot(number: number, pointer: pointer.stat, content: content)
            }
            vanished += 1
            guard vanished <= RecipeLimits.attempts.value else {
                throw ZooKeeperError(
                    .dataInconsistency, path: path, message: "the node of the current version is missing")
            }
            return nil
        }
    }

    /// Reads all values of a version; returns `nil` if the version was removed before or during the reads.
    private func nodes(
        of number: Int, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> [(key: String, value: NodeData)]? {
        let version = node(name(of: number))
        let keys: [String]
        do {
            keys = try await client.children(of: version).names
        } catch let error where error.code == .noNode {
            return nil
        }
        let nodes = try await client.dataOfMany(keys.map { NodePath.text(of: $0, below: version) }).compactMap { $0 }
        return nodes.count == keys.count ? zip(keys, nodes).map { ($0, $1) } : nil
    }

    // MARK: - Publishing

    /// Publishes a new version, provided that `current` is still the current one.
    ///
    /// One transaction creates the version and switches the pointer, conditional on the pointer node's version. After a
    /// lost connection the outcome is unknown.
    ///
    /// - Returns: `nil` if another client has published in between.
    private func publish(
        _ content: [NodeName: [UInt8]], over current: ConfigurationSnapshot?
    ) async throws(ZooKeeperError) -> ConfigurationSnapshot? {
        for key in content.keys where !key.isPossible {
            throw ZooKeeperError(.badArguments, path: path, message: "a key must be a valid node name")
        }
        let known = try await versions()
        var pointerVersion = current?.pointerVersion
        if pointerVersion == nil { pointerVersion = try await makePointer() }
        guard let pointerVersion else { return nil }
        // After a rollback, stored versions can have higher numbers than the current version. Their numbers are not
        // reused.
        let number = max(known.first ?? -1, current?.number ?? -1) + 1
        let name = name(of: number)
        let version = node(name)
        var write = WriteOperation.replacing(path, by: Array(name.utf8), atVersion: pointerVersion)
        write.append(.create(version, [], acl: acl))
        for (key, bytes) in content.sorted(by: { $0.key < $1.key }) {
            write.append(.create(NodePath.text(of: key.text, below: version), bytes, acl: acl))
        }
        let results: [OperationResult]
        do {
            results = try await client.transaction(write)
        } catch let error where [.badVersion, .nodeExists, .noNode].contains(error.code) {
            return nil
        }
        guard case .dataSet(let pointer)? = results.first else { throw ZooKeeperError(.protocolViolation, path: path) }
        // `known` does not include the new version, so keep only `kept - 1` of the known versions.
        for number in known.dropFirst(kept - 1) {
            client.cleaner.repair("remove an old version", at: path) { [self] _ throws(ZooKeeperError) in
                try await remove(number)
            }
        }
        return ConfigurationSnapshot(number: number, pointer: pointer, content: content)
    }

    /// Makes the pointer if there is none.
    ///
    /// - Returns: the pointer node's version; `nil` if another client has published the first version meanwhile.
    private func makePointer() async throws(ZooKeeperError) -> Int32? {
        try await Parents.make(path, with: client, mode: .persistent, acl: acl)
        guard let stat = try await client.exists(path), stat.dataLength == 0 else { return nil }
        return stat.version
    }

    /// Removes a version atomically, unless it is the current one.
    ///
    /// The transaction checks the pointer node's version, so that it cannot race with a rollback to the removed
    /// version. If the pointer has moved or cannot be checked, the removal is left to the next publication.
    func remove(_ number: Int) async throws(ZooKeeperError) {
        let (name, version) = (name(of: number), node(name(of: number)))
        do {
            let pointer = try await client.data(at: path)
            guard !pointer.bytes.elementsEqual(name.utf8), pointer.stat.version != WriteOperation.anyVersion else {
                return
            }
            let keys = try await client.children(of: version).names
            try await client.transaction(
                [.check(path, version: pointer.stat.version)]
                    + keys.map { .delete(NodePath.text(of: $0, below: version)) } + [.delete(version)])
        } catch let error where error.code == .noNode || error.code == .badVersion {
            // Another client has removed the version or switched the pointer.
        }
    }
}
