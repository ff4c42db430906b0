import ConclaveClient
import ConclaveCore

extension ZooKeeperClient {
    // MARK: - Reading

    /// The data of a node; `nil` if there is none.
    func dataIfPresent(at path: String, consistency: ReadConsistency = .sequential) async throws(ZooKeeperError)
        -> NodeData?
    {
        do {
            return try await data(at: path, consistency: consistency)
        } catch let error where error.code == .noNode {
            return nil
        }
    }

    /// The children of a node; none if it does not exist.
    func childrenIfPresent(of path: String) async throws(ZooKeeperError) -> [String] {
        do {
            return try await children(of: path).names
        } catch let error where error.code == .noNode {
            return []
        }
    }

    /// The data of nodes, at most a hundred to a request and fewer if they are large; `nil` for those that are missing or
    /// must not be read.
    func dataOfMany(_ paths: [String]) async throws(ZooKeeperError) -> [NodeData?] {
        var nodes: [NodeData?] = []
        nodes.reserveCapacity(paths.count)
        var batch = ReadBatch(count: RecipeLimits.readBatch.value)
        while nodes.count < paths.count {
            let start = nodes.count
            for answer in try await read(paths[start..<min(start + batch.count, paths.count)].map { .data($0) }) {
                if case .data(let node) = answer { nodes.append(node) } else { nodes.append(nil) }
            }
            batch.learn(nodes[start...].lazy.map { $0?.bytes.count ?? 0 }.max())
        }
        return nodes
    }

    /// What a look at one of many nodes has brought.
    struct Look: Sendable {
        /// In the list that was asked for.
        let place: Int
        /// `nil` if it is missing or must not be read.
        var node: NodeData?
        var watch: Watch?
        var error: ZooKeeperError?
    }

    /// Reads nodes with a watch on each, at most ``RecipeLimits/readBatch`` under way at a time; in any order.
    func look(at paths: [String]) async -> [Look] {
        await withTaskGroup(of: Look.self, returning: [Look].self) { group in
            var looks: [Look] = []
            for place in paths.indices {
                if place >= RecipeLimits.readBatch.value, let look = await group.next() { looks.append(look) }
                group.addTask { await self.look(at: paths[place], place) }
            }
            for await look in group { looks.append(look) }
            return looks
        }
    }

    private func look(at path: String, _ place: Int) async -> Look {
        do throws(ZooKeeperError) {
            let (node, watch) = try await watchData(at: path)
            return Look(place: place, node: node, watch: watch)
        } catch {
            return Look(place: place, error: error.code == .noNode || error.code == .noAuth ? nil : error)
        }
    }

    // MARK: - Removing

    /// Deletes a node, content if it is gone already.
    func deleteIfPresent(_ path: String) async throws(ZooKeeperError) {
        do {
            try await delete(path)
        } catch let error where error.code == .noNode {
            // Gone is what was wanted.
        }
    }

    /// Deletes every child that bears the id of an attempt, after a sync.
    func sweep(below parent: String, after attempt: AttemptID) async throws(ZooKeeperError) {
        for name in try await SharedListing.below(parent, with: self).names(of: attempt).sorted() {
            try await deleteIfPresent(NodePath.text(of: name, below: parent))
        }
    }

    /// Deletes a node if it is an ephemeral one of this session, and of this incarnation if one is given; after a sync.
    func disown(_ path: String, incarnation: Zxid?) async throws(ZooKeeperError) {
        try await PathTurns.shared.run(at: path, of: self) { () async throws(ZooKeeperError) in
            try await sync(path)
            guard let stat = try await exists(path), stat.ephemeralOwner == sessionID,
                incarnation == nil || incarnation == stat.czxid
            else { return }
            try await deleteIfPresent(path)
        }
    }
}

extension ZooKeeperError {
    /// Why a try ends that finds no connection.
    static func noConnectionForTry(at path: String) -> ZooKeeperError {
        ZooKeeperError(
            .connectionLoss, path: path,
            message: "there is no connection to a server, and a try does not wait for one")
    }
}

extension Cleaner {
    /// Starts to delete a node if it is an ephemeral one of the client's session, and of this incarnation if one is
    /// given.
    @discardableResult
    func disown(_ path: String, incarnation: Zxid? = nil) -> Task<Void, Never> {
        start { client throws(ZooKeeperError) in try await client.disown(path, incarnation: incarnation) }
    }
}
