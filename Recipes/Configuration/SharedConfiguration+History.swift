import ConclaveClient
import ConclaveCore
import RecipeLayouts

extension SharedConfiguration {
    /// Returns the stored revisions, newest first. Any that this client may not read, or that fail decoding or
    /// validation, are skipped and reported.
    ///
    /// Only publishers that set ``ConfigurationOptions/historyLimit`` add to the history. A revision that was recorded
    /// only when it was replaced has the zxid and the time of that recording.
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
        let names = try await client.childrenIfPresent(of: parent).sorted()
        let wanted = names.compactMap { VersionName($0) }.reversed().prefix(max(0, limit))
        var revisions: [ConfigurationRevision<Value>] = []
        // Read the entries one at a time, because together they might exceed the size limit of a reply.
        for name in wanted {
            let omission = "version \(name.version) is left out of the history"
            let node: NodeData?
            do {
                node = try await client.dataIfPresent(at: NodePath.text(of: name.text, below: parent))
            } catch let error where error.code == .noAuth {
                report(error, omission)
                continue
            }
            // A concurrent publication may have pruned the entry.
            guard let node else { continue }
            do {
                revisions.append(
                    ConfigurationRevision(
                        value: try value(of: node.bytes), version: name.version, zxid: node.stat.czxid,
                        writtenMilliseconds: node.stat.ctime))
            } catch {
                report(error, omission)
            }
        }
        return revisions
    }

    /// Publishes a revision of the history once more, as a new revision with exactly the same bytes.
    ///
    /// - Parameters:
    ///   - version: the version of the revision to restore.
    ///   - expectation: the state that the node must currently be in.
    /// - Throws: `noNode` if the history does not have that revision, `noAuth` if the history's ACL names a writer that
    ///   the value's does not, or the errors of ``publish(_:expecting:)``.
    /// - Cost: one round trip more than publishing.
    @discardableResult
    public func rollBack(
        to version: Int32, expecting expectation: Expectation = .anything
    ) async throws -> ConfigurationRevision<Value> {
        let bytes = try await sessions.ask { client throws(ZooKeeperError) in try await restorable(version, client) }
        return try await publish(try value(of: bytes), as: bytes, expecting: expectation)
    }

    private func restorable(_ version: Int32, _ client: ZooKeeperClient) async throws(ZooKeeperError) -> [UInt8] {
        let (history, entry) = (RevisionWrite.history(of: path), RevisionWrite.entry(version, of: path))
        var pipeline = Pipeline(client)
        let (access, folder, own) = (pipeline.acl(of: path), pipeline.acl(of: history), pipeline.acl(of: entry))
        let stored = pipeline.data(at: entry)
        await pipeline.send()
        guard let node = try await stored.valueIfPresent() else {
            throw ZooKeeperError(.noNode, path: entry, message: "the history has no version \(version)")
        }
        let acl: [ACL]
        do {
            acl = try await access.value()
        } catch let error where error.code == .noAuth {
            // A client may be allowed to write a node that it may not read.
            return node.bytes
        }
        let others = try await folder.value() + own.value()
        if let objection = ConfigurationHistory.objection(toRestoringFrom: others, into: acl) {
            throw ZooKeeperError(.noAuth, path: history, message: objection)
        }
        return node.bytes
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
                message: "a history needs a request with the present value, and one with the new value of "
                    + "\(bytes.count) bytes twice: " + error.message, underlying: error.underlying)
        }
    }

    private func write(
        _ bytes: [UInt8], expecting expectation: Expectation, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Stat {
        var conflicts = 0
        while true {
            do throws(ZooKeeperError) {
                let stat =
                    expectation == .nothing ? nil : try await replace(with: bytes, expecting: expectation, attempt)
                if let stat { return stat }
                if case .version = expectation { throw ZooKeeperError(.noNode, path: path) }
                return try await writeFirst(bytes, attempt)
            } catch {
                // A conflict means that another publisher has succeeded, so retrying cannot livelock. Only a conflict on
                // the value itself shows that an expectation is not met.
                conflicts += 1
                guard [.badVersion, .nodeExists, .noNode].contains(error.code),
                    expectation == .anything || expectation != .nothing && error.path != path,
                    conflicts <= RecipeLimits.publications.value
                else { throw error }
            }
        }
    }

    private func writeFirst(_ bytes: [UInt8], _ attempt: Attempt) async throws(ZooKeeperError) -> Stat {
        let write = RevisionWrite(
            first: bytes, at: path, limit: options.historyLimit, acl: attempt.client.resolved(acl))
        try await Parents.around(path, with: attempt.client, acl: acl) { () async throws(ZooKeeperError) in
            _ = try await attempt.client.transaction(write.operations)
        }
        // A create inside a transaction returns no `Stat`. Read the history entry's, which has the same version, zxid
        // and time and is never overwritten.
        guard let stat = try await attempt.client.exists(RevisionWrite.entry(0, of: path)) else {
            throw ZooKeeperError(.connectionLoss, path: path)
        }
        return stat
    }

    /// Replaces the value, and records both revisions. Returns `nil` if there is no node.
    private func replace(
        with bytes: [UInt8], expecting expectation: Expectation, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Stat? {
        let (client, history, limit) = (attempt.client, RevisionWrite.history(of: path), options.historyLimit)
        // Nothing is cached between publications, because a transaction cannot check that the value's ACL is unchanged.
        var pipeline = Pipeline(client)
        pipeline.sync(path)
        let (node, access) = (pipeline.exists(path), pipeline.acl(of: path))
        let (folder, listing) = (pipeline.data(at: history), pipeline.names(below: history))
        await pipeline.send()
        guard let old = try await node.value() else { return nil }
        guard expectation == .anything || expectation == .version(old.version) else {
            throw ZooKeeperError(.badVersion, path: path)
        }
        // A client may be allowed to write a node that it may not read. A lost connection fails the next reply too.
        let listed = (try? await access.value()) ?? []
        let acl = client.copy(of: listed, resolvingWith: acl)
        let (stored, wanted) = (try await folder.valueIfPresent(), ConfigurationHistory.data(limit: limit))
        var entries = try await listing.valueIfPresent()?.names.compactMap { VersionName($0) } ?? []
        // The history's node is persistent, so it also keeps the value's node from being removed as a container.
        if stored == nil { try await client.create(history, wanted, acl: RevisionWrite.historyACL(for: acl)) }

        func readable(_ path: String) async throws(ZooKeeperError) -> NodeData? {
            if case .data(let node) = try await client.read([.data(path)])[0] { node } else { nil }
        }
        // Swift 6.2 would otherwise make a local function concurrent, and refuse to share `attempt` with it.
        nonisolated(nonsending) func record(
            _ bytes: [UInt8], as version: Int32, after step: WriteOperation
        ) async throws(ZooKeeperError) -> OperationResult? {
            let write = RevisionWrite(
                bytes, as: version, of: path, after: step, entries: entries, limit: limit, acl: acl)
            let result = try await client.transaction(write.operations).first
            for entry in write.leftovers { attempt.removePersistent(entry) }
            let gone = ConfigurationHistory.surplus(among: entries, adding: VersionName(version), limit: limit)
            entries = entries.filter { !gone.contains($0) && $0.version != version } + [VersionName(version)]
            return result
        }
        // An entry that this client cannot read counts as missing, because its writer may not have known this client's
        // hash. Only a client that knows the whole ACL replaces it, or others would lose their access.
        let (entry, isWhole) = (RevisionWrite.entry(old.version, of: path), acl.count == listed.count)
        let isOpen = acl == .open || !isWhole ? true : try await readable(entry) != nil
        if ConfigurationHistory.lacks(old, among: isOpen ? entries : [], limit: limit),
            let value = try await readable(path),
            !isVacant(value)
        {
            // This is a transaction of its own, because the value may not fit into a request beside its successor.
            _ = try await record(value.bytes, as: old.version, after: .check(path, version: old.version))
        }
        let result = try await record(bytes, as: old.version &+ 1, after: .setData(path, bytes, version: old.version))
        guard case .dataSet(let stat)? = result else { throw ZooKeeperError(.protocolViolation, path: path) }
        if let stored, stored.bytes != wanted,
            stored.bytes.isEmpty || ConfigurationHistory.limit(in: stored.bytes) != nil
        {
            // The value is published, so a failure is ignored. The next publisher stores its limit.
            _ = try? await client.setData(at: history, to: wanted)
        }
        return stat
    }
}
