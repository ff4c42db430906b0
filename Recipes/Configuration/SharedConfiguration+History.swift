import ConclaveClient
import ConclaveCore
import RecipeLayouts

extension SharedConfiguration {
    /// Returns the stored revisions, newest first. Any that this client may not read, that were altered after their
    /// recording, or that fail decoding or validation, are skipped and reported.
    ///
    /// A revision that was recorded only when it was replaced has the zxid and the time of that recording.
    ///
    /// - Parameter limit: the maximum number of revisions to read.
    /// - Cost: one request for the names and one for each revision.
    public func history(limit: Int = 100) async throws(ZooKeeperError) -> [SharedConfiguration<Value>.Revision] {
        try await sessions.ask { client throws(ZooKeeperError) in try await history(limit, client) }
    }

    private func history(
        _ limit: Int, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> [SharedConfiguration<Value>.Revision] {
        let parent = RevisionWrite.history(of: path)
        let names = try await client.childrenIfPresent(of: parent).sorted()
        let wanted = names.compactMap { VersionName($0) }.reversed().prefix(max(0, limit))
        var revisions: [SharedConfiguration<Value>.Revision] = []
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
                try RevisionWrite.requireUnaltered(node.stat, at: RevisionWrite.entry(name.version, of: path))
                revisions.append(
                    SharedConfiguration.Revision(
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
    /// - Throws: `noNode` if the history does not have that revision, `dataInconsistency` if its entry was written
    ///   after its creation, or the errors of ``publish(_:expecting:)``. The call only warns if the history's ACL names
    ///   a writer that the value's does not, or refuses the new entry.
    /// - Cost: two round trips more than publishing.
    @discardableResult
    public func rollBack(
        to version: Int32, expecting expectation: Expectation = .anything
    ) async throws -> SharedConfiguration<Value>.Revision {
        let entry = RevisionWrite.entry(version, of: path)
        let node = try await sessions.ask { client throws(ZooKeeperError) in try await client.dataIfPresent(at: entry) }
        guard let node else {
            throw ZooKeeperError(.noNode, path: entry, message: "the history has no version \(version)")
        }
        try RevisionWrite.requireUnaltered(node.stat, at: entry)
        if let warning = await warningAboutOtherWriters(of: [version]) {
            report(InvalidConfiguration(warning), "version \(version) may have been replaced since it was published")
        }
        return try await publish(value(of: node.bytes), as: node.bytes, expecting: expectation, history: .certain)
    }

    /// Returns a warning if a client that the value's ACL does not name as a writer may change one of these entries.
    package func warningAboutOtherWriters(of versions: [Int32]) async -> String? {
        var pipeline = Pipeline(client)
        let paths = [path, RevisionWrite.history(of: path)] + versions.map { RevisionWrite.entry($0, of: path) }
        let replies = paths.map { pipeline.acl(of: $0) }
        await pipeline.send()
        // An ACL that cannot be read gives no warning, and must not keep anybody from a rollback.
        var lists: [[ACL]?] = []
        for reply in replies { lists.append(try? await reply.value()) }
        let others = lists.dropFirst().flatMap { $0 ?? [] }
        return lists[0].flatMap { ConfigurationHistory.warning(aboutWritersIn: others, of: $0) }
    }

    // MARK: - Publishing

    /// What a publisher knows about whether the value has a history.
    enum History { case absent, possible, certain }

    /// Returns the limit of the value's history, or 0 if it has none.
    func storedLimit(of known: History, _ client: ZooKeeperClient) async throws(ZooKeeperError) -> Int {
        let folder = RevisionWrite.history(of: path)
        guard known != .absent, let data = try await client.dataIfPresent(at: folder) else { return 0 }
        if let limit = ConfigurationHistory.limit(in: data.bytes) { return limit }
        if known == .certain { return ConfigurationHistory.largestLimit }
        let history = try await client.children(of: folder)
        guard let newest = history.names.max().flatMap({ VersionName($0) }) else { return 0 }
        // The data only breaks a tie, and an entry may be closed to this client.
        let entry = try? await client.dataIfPresent(at: NodePath.text(of: newest.text, below: folder))
        // The value is read last, so that a concurrent publication cannot make the history seem ahead of it.
        guard let value = try await client.dataIfPresent(at: path) else { return 0 }
        let holdsValue = !value.bytes.isEmpty && entry?.bytes == value.bytes
        return ConfigurationHistory.isHistory(history.stat, newest: newest, of: value.stat, holdsValue: holdsValue)
            ? ConfigurationHistory.largestLimit : 0
    }

    /// Publishes a revision together with its entry in the history. After a lost connection the outcome is unknown.
    ///
    /// - Returns: a `Stat` whose version, `mzxid` and `mtime` describe the new revision.
    func writeWithHistory(
        _ bytes: [UInt8], expecting expectation: Expectation, _ limit: Int, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> Stat {
        do {
            return try await Attempt.run(client, at: path, acl: acl) { attempt throws(ZooKeeperError) in
                try await self.write(bytes, expecting: expectation, limit, attempt)
            }
        } catch let error where error.code == .badArguments {
            throw ZooKeeperError(
                error.code, path: path,
                message: "a history needs a request with the present value, and one with the new value of "
                    + "\(bytes.count) bytes twice: " + error.message, underlying: error.underlying)
        }
    }

    private func write(
        _ bytes: [UInt8], expecting expectation: Expectation, _ limit: Int, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Stat {
        var backoff = ConflictBackoff(on: attempt.client.runtime)
        while true {
            do throws(ZooKeeperError) {
                let stat =
                    expectation == .nothing
                    ? nil : try await replace(with: bytes, expectation, limit, &backoff, attempt)
                if let stat { return stat }
                if case .version = expectation { throw ZooKeeperError(.noNode, path: path) }
                return try await writeFirst(bytes, limit, attempt)
            } catch {
                // A conflict means that another publisher has succeeded, so retrying cannot livelock. Only a conflict
                // on the value itself shows that an expectation is not met.
                guard [.badVersion, .nodeExists, .noNode].contains(error.code),
                    expectation == .anything || expectation != .nothing && error.path != path,
                    backoff.conflicts < RecipeLimits.publications.value
                else { throw error }
                await backoff.conflicted()
            }
        }
    }

    private func writeFirst(_ bytes: [UInt8], _ limit: Int, _ attempt: Attempt) async throws(ZooKeeperError) -> Stat {
        let write = RevisionWrite(first: bytes, at: path, limit: limit, acl: attempt.client.resolved(acl))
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
        with bytes: [UInt8], _ expectation: Expectation, _ limit: Int, _ backoff: inout ConflictBackoff,
        _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Stat? {
        let (client, history) = (attempt.client, RevisionWrite.history(of: path))
        // Nothing is cached between publications, because a transaction cannot check that the value's ACL is unchanged.
        var pipeline = Pipeline(client)
        pipeline.sync(path)
        let (node, access) = (pipeline.exists(path), pipeline.acl(of: path))
        let (folder, listing) = (pipeline.data(at: history), pipeline.names(below: history))
        await pipeline.send()
        let found = try await node.value()
        backoff.willWrite(with: client)
        guard let old = found else { return nil }
        try expectation.require(of: old, at: path)
        // A client may be allowed to write a node that it may not read. A lost connection fails the next reply too.
        let listed = (try? await access.value()) ?? []
        let acl = client.copy(of: listed)
        let (stored, wanted) = (try await folder.valueIfPresent(), ConfigurationHistory.data(limit: limit))
        let entries = try await listing.valueIfPresent()?.names.compactMap { VersionName($0) } ?? []
        // The history's node is persistent, so it also keeps the value's node from being removed as a container.
        if stored == nil {
            try await client.create(
                history, wanted, acl: RevisionWrite.historyACL(for: client.copy(of: listed, isSecret: false)))
        }

        func readable(_ path: String) async throws(ZooKeeperError) -> NodeData? {
            if case .data(let node) = try await client.read([.data(path)])[0] { node } else { nil }
        }
        var replaced: [UInt8]?
        // The history's last change was this value's own recording, unless it was published without one, or copied.
        let isRecorded = stored?.stat.pzxid == old.mzxid && entries.contains(VersionName(old.version))
        if ConfigurationHistory.lacks(old, among: isRecorded && acl == .open ? entries : [], limit: limit) {
            let entry = try await readable(RevisionWrite.entry(old.version, of: path))
            // An entry that this client cannot read counts as missing, because its writer may not have known this
            // client's hash. Only a client that knows the whole ACL replaces it, or others would lose their access.
            let stays =
                entry == nil ? acl.count != listed.count && entries.contains(VersionName(old.version)) : isRecorded
            if !stays, let value = try await readable(path), !isVacant(value), value.bytes != entry?.bytes {
                replaced = value.bytes
            }
        }
        let stat = try await RevisionWrite.record(
            bytes, replacing: replaced, of: old.version, at: path, entries: entries, limit: limit, acl: acl, attempt)
        if let stored, stored.bytes != wanted,
            stored.bytes.isEmpty || ConfigurationHistory.limit(in: stored.bytes) != nil
        {
            // The value is published, so a failure is ignored. The next publisher stores its limit.
            _ = try? await client.setData(at: history, to: wanted)
        }
        return stat
    }
}
