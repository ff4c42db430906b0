import ConclaveClient
public import ConclaveCore

extension MasterElection {
    /// The sequence of leaders, for an observer that is not a candidate. It starts with the current leader, and yields
    /// `nil` while there is none.
    ///
    /// Leaders that come and go between two reads are skipped. Consecutive elements differ in token or identity. The
    /// sequence survives lost connections, and throws when the session ends and there is no next session.
    ///
    /// - Cost: three requests for each change. The sequence watches only the leader's node, or the election's node
    ///   while there is no leader.
    public var leaders: some AsyncSequence<Contender?, ZooKeeperError> & Sendable {
        FeedSequence { LeaderFeed(contenders: contenders, firstCome: firstCome) }
    }

    /// Watches the election for changes of the leader.
    private struct LeaderFeed: Feed {
        private let contenders: Contenders
        private let firstCome: FirstComeLock?
        private let following: SessionFollower
        private var change: Watch?
        private var last: Contender??
        /// Children that only look like candidates.
        private var foreignNodes = ForeignNodes()

        init(contenders: Contenders, firstCome: FirstComeLock?) {
            self.contenders = contenders
            self.firstCome = firstCome
            following = SessionFollower(reading: contenders.path, from: contenders.sessions)
        }

        mutating func next() async throws(ZooKeeperError) -> Contender?? {
            try await following.next { _ throws(ZooKeeperError) -> Contender?? in
                _ = try await change.take()?.fired()
                let leader = try await readAndWatch()
                if let last, last?.token == leader?.token, last?.identity == leader?.identity { return nil }
                last = .some(leader)
                return .some(leader)
            }
        }

        /// Reads the current leader, and sets a watch that fires when the leader may have changed.
        private mutating func readAndWatch() async throws(ZooKeeperError) -> Contender? {
            let client = following.client
            if let firstCome { return try await readAndWatch(at: firstCome) }
            while true {
                let names: [String]
                do {
                    names = try await client.children(of: contenders.path).names
                } catch let error where error.code == .noNode {
                    let (stat, created) = try await client.watchExists(contenders.path)
                    guard stat == nil else { continue }
                    change = created
                    return nil
                }
                foreignNodes.relisted()
                let suspects = foreignNodes.suspects(among: names).prefix(RecipeLimits.readBatch.value)
                guard suspects.isEmpty else {
                    let answers = try await client.read(suspects.map { .data(contenders.node($0)) })
                    foreignNodes.learn(Array(suspects), answers)
                    continue
                }
                guard let first = foreignNodes.without(names).compactMap(ContenderName.init).min() else {
                    do {
                        let (children, watch) = try await client.watchChildren(of: contenders.path)
                        let candidates = foreignNodes.without(children.names)
                        if candidates.contains(where: { ContenderName($0) != nil }) { continue }
                        change = watch
                        return nil
                    } catch let error where error.code == .noNode {
                        continue
                    }
                }
                if let leader = try await readAndWatch(atLeader: contenders.node(first.text)) { return leader }
            }
        }

        /// Reads and watches the single node of a first-come election. If it is missing, watches for its creation.
        private mutating func readAndWatch(at firstCome: FirstComeLock) async throws(ZooKeeperError) -> Contender? {
            while true {
                if let leader = try await readAndWatch(atLeader: firstCome.lockPath) { return leader }
                let (stat, created) = try await following.client.watchExists(firstCome.lockPath)
                guard stat == nil else { continue }
                change = created
                return nil
            }
        }

        /// Reads a leader's node and arms a watch on it; `nil` if it has gone.
        private mutating func readAndWatch(atLeader path: String) async throws(ZooKeeperError) -> Contender? {
            do {
                let (node, watch) = try await following.client.watchData(at: path)
                let token = try await Announcement.token(ofNodeAt: path, node.stat, with: following.client)
                change = watch
                return Contender(holder: node, at: path, token: token)
            } catch let error where error.code == .noNode {
                return nil
            }
        }
    }
}
