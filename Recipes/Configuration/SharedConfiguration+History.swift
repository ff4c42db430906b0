import ConclaveClient
import ConclaveCore
import RecipeLayouts

extension SharedConfiguration {
    /// Returns the stored revisions, newest first. Any that fail decoding or validation are skipped and reported.
    ///
    /// Only publishers that set ``ConfigurationOptions/historyLimit`` add to the history.
    ///
    /// - Parameter limit: the maximum number of revisions to read.
    /// - Cost: one request for the names and one for each revision.
    public func history(limit: Int = 100) async throws(ZooKeeperError) -> [ConfigurationRevision<Value>] {
        try await sessions.ask { client throws(ZooKeeperError) in try await history(limit, client) }
    }

    private func history(
        _ limit: Int, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> [ConfigurationRevision<Value>] {
        let parent = RevisionWrite.history(of: path)
        let names: [String]
        do {
            names = try await client.children(of: parent).names
        } catch let error where error.code == .noNode {
            return []
        }
        let wanted = names.compactMap { VersionName($0) }.reversed().prefix(max(0, limit))
        var revisions: [ConfigurationRevision<Value>] = []
        // Read the entries one at a time, because together they might exceed the size limit of a reply.
        for name in wanted {
            do {
                let node = try await client.data(at: NodePath.text(of: name.text, below: parent))
                let value: Value
                do {
                    value = try self.value(of: node.bytes)
                } catch {
                    report(error, "version \(name.version) is left out of the history")
                    continue
                }
                // The transaction that published the revision also created this entry, so `czxid` and `ctime` describe
                // the revision.
                revisions.append(
                    ConfigurationRevision(
                        value: value, version: name.version, zxid: node.stat.czxid, writtenMilliseconds: node.stat.ctime
                    ))
            } catch let error where error.code == .noNode {
                // A concurrent publication has pruned this entry.
            }
        }
        return revisions
    }

    /// Publishes a revision of the history once more, as a new revision with exactly the same bytes.
    ///
    /// - Parameters:
    ///   - version: the version of the revision to restore.
    ///   - expectation: the state that the node must currently be in.
    /// - Throws: `noNode` if the history does not have that revision, or the errors of ``publish(_:expecting:)``.
    /// - Cost: one request more than publishing.
    @discardableResult
    public func rollBack(
        to version: Int32, expecting expectation: Expectation = .anything
    ) async throws -> ConfigurationRevision<Value> {
        let entry = RevisionWrite.entry(version, of: path)
        let node = try await sessions.ask { client throws(ZooKeeperError) in try await client.dataIfPresent(at: entry) }
        guard let node else {
            throw ZooKeeperError(.noNode, path: entry, message: "the history has no version \(version)")
        }
        return try await publish(try value(of: node.bytes), as: node.bytes, expecting: expectation)
    }

    // MARK: - Publishing

    /// Publishes a revision together with its entry in the history. After a lost connection the outcome is unknown.
    ///
    /// - Returns: a `Stat` whose version, `mzxid` and `mtime` describe the new revision.
    func writeWithHistory(
        _ bytes: [UInt8], expecting expectation: Expectation, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> Stat {
        do {
            return try await Attempt.run(client, at: path, acl: acl) { attempt throws(ZooKeeperError) in
                try await self.write(bytes, expecting: expectation, attempt)
            }
        } catch let error where error.code == .badArguments {
            throw ZooKeeperError(
                error.code, path: path,
                message: "a value of \(bytes.count) bytes is sent twice, for the node and for its history: "
                    + error.message, underlying: error.underlying)
        }
    }

    private func write(
        _ bytes: [UInt8], expecting expectation: Expectation, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Stat {
        if let stat = try await writeFromCache(bytes, expecting: expectation, attempt) { return stat }
        var conflicts = 0
        while true {
            do throws(ZooKeeperError) {
                switch expectation {
                case .nothing: return try await writeFirst(bytes, attempt)
                case .version(let version):
                    return try await write(bytes, over: version, names: try await historyNames(attempt.client), attempt)
                case .anything:
                    var pipeline = Pipeline(attempt.client)
                    let (node, listing) = (
                        pipeline.exists(path), pipeline.names(below: RevisionWrite.history(of: path))
                    )
                    await pipeline.send()
                    guard let stat = try await node.value() else { return try await writeFirst(bytes, attempt) }
                    let names =
                        if let listed = try await listing.valueIfPresent() { listed.names } else {
                            try await historyNames(attempt.client)
                        }
                    return try await write(bytes, over: stat.version, names: names, attempt)
                }
            } catch {
                guard [.badVersion, .nodeExists, .noNode].contains(error.code) else { throw error }
                let isWorthRepeating =
                    switch expectation {
                    // A conflict means that another publisher has succeeded, so retrying cannot livelock.
                    case .anything: true
                    // A conflict on the value itself is final. A conflict in the history can only come from a manual
                    // edit, and is retried.
                    case .version: error.path != path
                    case .nothing: false
                    }
                conflicts += 1
                guard isWorthRepeating, conflicts <= RecipeLimits.publications.value else { throw error }
            }
        }
    }

    /// Publishes without reading first, using the history cached from this session's last publication. Returns `nil` if
    /// that cache is missing or outdated.
    private func writeFromCache(
        _ bytes: [UInt8], expecting expectation: Expectation, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Stat? {
        let known = attempt.client.locals[KnownNodes.self].histories
        guard let kept = known[path], expectation == .anything || expectation == .version(kept.upperBound) else {
            return nil
        }
        known[path] = nil
        do {
            return try await write(bytes, over: kept.upperBound, names: kept.map { VersionName($0).text }, attempt)
        } catch let error where [.badVersion, .nodeExists, .noNode].contains(error.code) {
            return nil
        }
    }

    private func writeFirst(_ bytes: [UInt8], _ attempt: Attempt) async throws(ZooKeeperError) -> Stat {
        let write = RevisionWrite(first: bytes, at: path, acl: acl)
        try await Parents.around(path, with: attempt.client, acl: acl) { () async throws(ZooKeeperError) in
            _ = try await attempt.client.transaction(write.operations)
        }
        // A create inside a transaction returns no `Stat`. Read the history entry's, which has the same version, zxid
        // and time and is never overwritten.
        guard let stat = try await attempt.client.exists(RevisionWrite.entry(0, of: path)) else {
            throw ZooKeeperError(.connectionLoss, path: path)
        }
        attempt.client.locals[KnownNodes.self].histories[path] = write.kept
        return stat
    }

    private func write(
        _ bytes: [UInt8], over version: Int32, names: [String], _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Stat {
        let write = RevisionWrite(
            bytes, at: path, over: version, names: names, limit: options.historyLimit, acl: acl)
        guard case .dataSet(let stat)? = try await attempt.client.transaction(write.operations).first else {
            throw ZooKeeperError(.protocolViolation, path: path)
        }
        attempt.client.locals[KnownNodes.self].histories[path] = write.kept
        for entry in write.leftovers { attempt.removePersistent(entry) }
        return stat
    }

    /// Lists the history entries, creating the history node if it is missing. That node is persistent, so it also keeps
    /// the value's node from being removed as an empty container.
    private func historyNames(_ client: ZooKeeperClient) async throws(ZooKeeperError) -> [String] {
        let history = RevisionWrite.history(of: path)
        while true {
            do {
                return try await client.children(of: history).names
            } catch let error where error.code == .noNode {
                // The history node is missing, and the next statement creates it.
            }
            do {
                try await client.create(history, [], acl: acl)
            } catch let error where error.code == .nodeExists {
                continue
            } catch let error where error.code == .noNode {
                throw ZooKeeperError(.noNode, path: path)
            }
        }
    }
}
