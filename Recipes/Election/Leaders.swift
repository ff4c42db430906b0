import ConclaveClient
public import ConclaveCore

extension MasterElection {
    /// Follows who leads, without standing as a candidate: the current leader first, `nil` while there is none.
    ///
    /// The latest wins: leaders that came and went between two looks are not reported. Elements differ from each other
    /// in token or identity. Survives lost connections; ends by throwing when the session is over, unless there is another one.
    ///
    /// - Cost: three requests for each change; only the leader's node is watched, or the parent while there is none.
    public var leaders: Leaders { Leaders(contenders: contenders, firstCome: firstCome) }

    /// The sequence behind ``MasterElection/leaders``.
    public struct Leaders: AsyncSequence, Sendable {
        /// What the sequence yields.
        public typealias Element = Contender?
        /// The error that ends the sequence.
        public typealias Failure = ZooKeeperError

        let contenders: Contenders
        let firstCome: FirstComeLock?

        /// Starts to follow.
        public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(contenders: contenders, firstCome: firstCome) }

        /// One subscriber.
        public struct AsyncIterator: AsyncIteratorProtocol {
            private let contenders: Contenders
            private let firstCome: FirstComeLock?
            private var following: Following
            private var change: Watch?
            private var last: Contender??
            /// Children that only look like candidates.
            private var foreignNodes = ForeignNodes()

            init(contenders: Contenders, firstCome: FirstComeLock?) {
                self.contenders = contenders
                self.firstCome = firstCome
                following = Following(contenders.sessions)
            }

            /// The next leader; `nil` once the task was cancelled.
            public mutating func next() async throws(ZooKeeperError) -> Contender?? {
                while true {
                    do {
                        if let change { _ = try await change.fired() }
                        change = nil
                        let leader = try await look()
                        if let last, last?.token == leader?.token, last?.identity == leader?.identity { continue }
                        last = .some(leader)
                        return .some(leader)
                    } catch {
                        change = nil
                        guard try await following.goesOn(after: error, at: contenders.path) else { return nil }
                    }
                }
            }

            /// The same, for iteration in an actor.
            public mutating func next(
                isolation actor: isolated (any Actor)?
            ) async throws(ZooKeeperError) -> Contender?? {
                try await next()
            }

            /// Reads the first candidate and arms the watch that tells when there may be another.
            private mutating func look() async throws(ZooKeeperError) -> Contender? {
                let client = following.client
                if let firstCome { return try await look(at: firstCome) }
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
                    if let leader = try await look(atLeader: contenders.node(first.text)) { return leader }
                }
            }

            /// In the simple form: the one node, or that there is none.
            private mutating func look(at firstCome: FirstComeLock) async throws(ZooKeeperError) -> Contender? {
                while true {
                    if let leader = try await look(atLeader: firstCome.lockPath) { return leader }
                    let (stat, created) = try await following.client.watchExists(firstCome.lockPath)
                    guard stat == nil else { continue }
                    change = created
                    return nil
                }
            }

            /// Reads a leader's node and arms a watch on it; `nil` if it has gone.
            private mutating func look(atLeader path: String) async throws(ZooKeeperError) -> Contender? {
                do {
                    let (node, watch) = try await following.client.watchData(at: path)
                    change = watch
                    let token = try await Announcement.token(ofNodeAt: path, node.stat, with: following.client)
                    return Contender(holder: node, at: path, token: token)
                } catch let error where error.code == .noNode {
                    return nil
                }
            }
        }
    }
}
