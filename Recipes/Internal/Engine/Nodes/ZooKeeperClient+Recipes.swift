import ConclaveClient
import ConclaveCore

extension ZooKeeperClient {
    /// Returns the data of a holder's node: the caller's identity, or else the host name and the process id.
    func nodeData(forIdentity identity: String?) -> [UInt8] { Array((identity ?? runtime.processIdentity).utf8) }

    // MARK: - Reading

    /// Returns the data of a node, or `nil` if the node does not exist.
    package func dataIfPresent(at path: String, consistency: ReadConsistency = .sequential) async throws(ZooKeeperError)
        -> NodeData?
    {
        do {
            return try await data(at: path, consistency: consistency)
        } catch let error where error.code == .noNode {
            return nil
        }
    }

    /// Returns the children of a node, or an empty array if the node does not exist.
    func childrenIfPresent(of path: String) async throws(ZooKeeperError) -> [String] {
        do {
            return try await children(of: path).names
        } catch let error where error.code == .noNode {
            return []
        }
    }

    /// Lists a node's children without sorting them, which would take longer than fetching a long list.
    func unsortedChildren(of path: String) async throws(ZooKeeperError) -> Children {
        var pipeline = Pipeline(self)
        let listing = pipeline.names(below: path)
        await pipeline.send()
        return try await listing.value()
    }

    /// Reads many nodes, at most a hundred in each request and fewer if they are large. The result is `nil` for a node
    /// that is missing or that the client may not read. The second case is reported.
    func dataOfMany(_ paths: [String]) async throws(ZooKeeperError) -> [NodeData?] {
        var nodes: [NodeData?] = []
        nodes.reserveCapacity(paths.count)
        var batch = ReadBatch(count: RecipeLimits.readBatch.value)
        while nodes.count < paths.count {
            let start = nodes.count
            for answer in try await read(paths[start..<min(start + batch.count, paths.count)].map { .data($0) }) {
                if case .failed(let error) = answer, error.code != .noNode {
                    reportSkipped(paths[nodes.count], ZooKeeperError(error.code))
                }
                if case .data(let node) = answer { nodes.append(node) } else { nodes.append(nil) }
            }
            batch.learn(nodes[start...].lazy.map { $0?.bytes.count ?? 0 }.max())
        }
        return nodes
    }

    /// Reports that a recipe leaves out a node. The event's path is the node's parent, so that the warnings about many
    /// siblings are limited together.
    func reportSkipped(_ path: String, of recipe: RecipeLabel = .unnamed, _ error: any Error) {
        let parent = NodePath(path).parent?.text ?? path
        report(error, of: recipe, at: parent, "the node \(NodeName(ofNodeAt: path).text) is skipped")
    }

    /// The result of reading and watching one of many nodes.
    struct WatchedRead: Sendable {
        /// The node's index in the list of requested paths.
        let place: Int
        /// The node's data, or `nil` if the node is missing or the client may not read it.
        var node: NodeData?
        var watch: Watch?
        var error: ZooKeeperError?
    }

    /// Reads and watches nodes, with at most ``RecipeLimits/readBatch`` requests in flight. The results are unordered.
    func readAndWatch(at paths: [String]) async -> [WatchedRead] {
        await withTaskGroup(of: WatchedRead.self, returning: [WatchedRead].self) { group in
            var looks: [WatchedRead] = []
            for place in paths.indices {
                if place >= RecipeLimits.readBatch.value, let look = await group.next() { looks.append(look) }
                group.addTask { await self.readAndWatch(at: paths[place], place) }
            }
            for await look in group { looks.append(look) }
            return looks
        }
    }

    private func readAndWatch(at path: String, _ place: Int) async -> WatchedRead {
        do throws(ZooKeeperError) {
            let (node, watch) = try await watchData(at: path)
            return WatchedRead(place: place, node: node, watch: watch)
        } catch {
            if error.code == .noAuth { reportSkipped(path, ZooKeeperError(.noAuth)) }
            return WatchedRead(place: place, error: error.code == .noNode || error.code == .noAuth ? nil : error)
        }
    }

    // MARK: - Removing

    /// Deletes a node, and succeeds if the node is already gone.
    func deleteIfPresent(_ path: String) async throws(ZooKeeperError) {
        do {
            try await delete(path)
        } catch let error where error.code == .noNode {
            // The node is already gone, which is the goal.
        }
    }

    /// Syncs, and then deletes every child of `parent` that has the attempt's id in its name.
    func sweep(below parent: String, after attempt: AttemptID) async throws(ZooKeeperError) {
        for name in try await SharedListing.below(parent, with: self).names(of: attempt).sorted() {
            try await deleteIfPresent(NodePath.text(of: name, below: parent))
        }
    }

    /// Syncs, and then deletes the node if this session owns it. If `incarnation` is given, the `czxid` must match.
    func deleteIfOwned(_ path: String, incarnation: Zxid?) async throws(ZooKeeperError) {
        try await PathMutex.shared.run(at: path, of: self) { () async throws(ZooKeeperError) in
            try await sync(path)
            guard let stat = try await exists(path), stat.ephemeralOwner == sessionID,
                incarnation == nil || incarnation == stat.czxid
            else { return }
            try await deleteIfPresent(path)
        }
    }
}

extension ZooKeeperError {
    /// Returns the error for a non-blocking attempt that has no connection.
    static func noConnectionForTry(at path: String) -> ZooKeeperError {
        ZooKeeperError(
            .connectionLoss, path: path,
            message: "there is no connection to a server, and a try does not wait for one")
    }
}

extension ZooKeeperClient {
    /// Deletes a node in the background if the client's session owns it. If `incarnation` is given, the node's `czxid`
    /// must match.
    @discardableResult
    func removeIfOwned(_ path: String, incarnation: Zxid? = nil) -> Task<Void, Never> {
        cleanUp(at: path) { client throws(ZooKeeperError) in
            try await client.deleteIfOwned(path, incarnation: incarnation)
        }
    }
}
