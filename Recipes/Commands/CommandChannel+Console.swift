import ConclaveClient
public import ConclaveCore

extension CommandChannel {
    /// A client that has used the channel.
    public struct Client: Hashable, Sendable {
        /// The client's name.
        public let name: String
        /// The number of the last command that the client acknowledged or skipped; -1 before the first.
        public let applied: Int32
        /// The number of the last command that the client started.
        public let started: Int32
        /// Whether the client is online.
        public let isOnline: Bool
    }

    /// Every client that has been on the channel, sorted by name.
    ///
    /// - Cost: two requests and one for each hundred clients.
    public func clients() async throws(ZooKeeperError) -> [Client] {
        let names = try await names(below: clientsPath)
        let nodes = try await client.dataOfMany(names.map { NodePath.text(of: $0, below: clientsPath) })
        let present = Set(names: try await self.names(below: online.path))
        return zip(names, nodes).compactMap { name, node in
            let path = NodePath.text(of: name, below: clientsPath)
            guard let node, let progress: CommandProgress = client.decode(node.bytes, at: path, of: .commandChannel)
            else { return nil }
            return Client(
                name: name, applied: progress.applied, started: progress.started, isOnline: present.contains(name))
        }
    }

    /// The state of a command; `nil` if it is not kept any more.
    ///
    /// - Cost: five requests, and one more for each hundred clients.
    public func status(of number: Int32) async throws(ZooKeeperError) -> CommandChannel.Status? {
        guard let name = try await command(number) else { return nil }
        return try await status(of: name, among: try await clients())
    }

    /// Returns the status of the newest `limit` commands, oldest first.
    ///
    /// - Cost: two requests for each command.
    public func statuses(limit: Int = 100) async throws(ZooKeeperError) -> [CommandChannel.Status] {
        let names = try await commands().suffix(max(0, limit))
        let clients = try await clients()
        var statuses: [CommandChannel.Status] = []
        for name in names {
            if let status = try await status(of: name, among: clients) { statuses.append(status) }
        }
        return statuses
    }

    private func status(
        of name: ContenderName, among clients: [Client]
    ) async throws(ZooKeeperError) -> CommandChannel.Status? {
        let node = NodePath.text(of: name.text, below: commandsPath)
        let looks = try await client.read([.data(node), .children(node)])
        guard case .data(let command)? = looks.first, case .children(let names)? = looks.last else { return nil }
        let nodes = try await client.dataOfMany(names.map { NodePath.text(of: $0, below: node) })
        let acknowledged = zip(names, nodes).compactMap { name, node in
            node.map {
                // The caller sees a result that cannot be decoded as `nil`. Other libraries store no result.
                CommandChannel.Status.Acknowledgement(
                    client: name, result: try? CommandChannel.Reply(configurationBytes: $0.bytes),
                    milliseconds: $0.stat.ctime)
            }
        }
        let done = Set(names: names)
        let pending = clients.filter { $0.applied < name.sequence && !done.contains($0.name) }.map { client in
            CommandChannel.Status.Pending(
                client: client.name, isOnline: client.isOnline, hasStarted: client.started >= name.sequence)
        }
        return CommandChannel.Status(
            number: name.sequence, data: command.bytes, publishedMilliseconds: command.stat.ctime,
            acknowledged: acknowledged, pending: pending)
    }

    // MARK: - Retention

    /// Removes a command and its acknowledgements. Clients that have not started the command will skip it.
    ///
    /// - Returns: whether the command existed.
    @discardableResult
    public func withdraw(_ number: Int32) async throws(ZooKeeperError) -> Bool {
        guard let name = try await command(number) else { return false }
        try await remove(name)
        return true
    }

    /// Removes the oldest commands with their acknowledgements.
    ///
    /// Clients that have not reached those commands count them in ``Command/missed``.
    ///
    /// - Returns: how many were removed.
    @discardableResult
    public func prune(keeping limit: Int) async throws(ZooKeeperError) -> Int {
        let old = try await commands().dropLast(max(0, limit))
        for name in old { try await remove(name) }
        return old.count
    }

    /// Removes the record of a client that will not come back, so that no command waits for that client.
    ///
    /// - Returns: whether the record existed.
    @discardableResult
    public func forget(_ name: String) async throws(ZooKeeperError) -> Bool {
        try NodeName(name).check(as: "a client", at: path)
        do {
            try await client.delete(NodePath.text(of: name, below: clientsPath))
            return true
        } catch let error where error.code == .noNode {
            return false
        }
    }

    private func remove(_ name: ContenderName) async throws(ZooKeeperError) {
        let node = NodePath.text(of: name.text, below: commandsPath)
        for _ in 0..<RecipeLimits.attempts.value {
            do {
                for child in try await client.children(of: node).names {
                    try await client.deleteIfPresent(NodePath.text(of: child, below: node))
                }
                return try await client.delete(node)
            } catch let error where error.code == .noNode {
                return
            } catch let error where error.code == .notEmpty && error.path == node {
                // A client acknowledged the command after the listing, so try again.
            }
        }
        throw ZooKeeperError(.notEmpty, path: node, message: "new acknowledgements kept arriving during the removal")
    }

    // MARK: - Names

    /// Returns the names of the stored commands, oldest first.
    func commands() async throws(ZooKeeperError) -> [ContenderName] {
        try await names(below: commandsPath).compactMap(Self.command(named:)).sorted()
    }

    /// Parses a child's name; returns `nil` if the child is not a command.
    ///
    /// A node whose sequence number is out of range is not a command: its publisher deletes it and throws, and the
    /// number may be issued again.
    static func command(named text: String) -> ContenderName? {
        ContenderName(text).flatMap { (0...ContenderName.lastSequence).contains($0.sequence) ? $0 : nil }
    }

    private func command(_ number: Int32) async throws(ZooKeeperError) -> ContenderName? {
        try await commands().first { $0.sequence == number }
    }

    private func names(below path: String) async throws(ZooKeeperError) -> [String] {
        try await sessions.ask { client throws(ZooKeeperError) in try await client.childrenIfPresent(of: path) }
    }

    // MARK: - Following

    /// Returns a sequence that yields a command's current status, and a new status after each acknowledgement, until
    /// every client has acknowledged the command or it is removed.
    ///
    /// The sequence also ends when the iterating task is cancelled, and throws when the session is over.
    public func progress(of number: Int32) -> some AsyncSequence<CommandChannel.Status, ZooKeeperError> & Sendable {
        FeedSequence { StatusFeed(channel: self, number: number) }
    }

    /// Follows the acknowledgements of one command.
    private struct StatusFeed: Feed {
        private let channel: CommandChannel
        private let number: Int32
        private var changes: Group.ChangeFeed?
        private let following: SessionFollower
        private var isOver = false

        init(channel: CommandChannel, number: Int32) {
            self.channel = channel
            self.number = number
            following = SessionFollower(reading: channel.path, from: channel.sessions)
        }

        mutating func next() async throws(ZooKeeperError) -> CommandChannel.Status? {
            guard !isOver else { return nil }
            return try await following.next { _ throws(ZooKeeperError) -> CommandChannel.Status?? in
                // An error discards the iterator, so that the next look begins again.
                var changes = self.changes.take()
                if changes == nil {
                    guard let name = try await channel.command(number) else { return .some(nil) }
                    // Acknowledgements are children of the command's node, so they can be watched like the
                    // members of a group.
                    let node = NodePath.text(of: name.text, below: channel.commandsPath)
                    changes = Group.ChangeFeed(group: Group(following.client, at: node))
                }
                guard try await changes?.next() != nil else { return .some(nil) }
                let status = try await channel.status(of: number)
                (self.changes, isOver) = (changes, status?.isComplete ?? true)
                return .some(status)
            } ?? nil
        }
    }
}
