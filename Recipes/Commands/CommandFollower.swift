import ConclaveClient
import ConclaveCore

/// The client's side of a ``CommandChannel``: fetches the commands in order and acknowledges each one.
///
/// The client's *record*, a persistent node, holds the last command finished and the last command started. Writes to
/// the record check its version, so if two processes use one name, the second writer fails. One transaction writes the
/// acknowledgement, the record and the handler's own operations.
final class CommandFollower {
    private let channel: CommandChannel
    private let name: String
    private let record: String
    private let attempt: Attempt
    /// The content and version of the client's record, as last read or written.
    private var (progress, version) = (CommandProgress(applied: -1, started: -1), Int32(0))
    /// The unfinished commands of the last listing, the newest first; `nil` if its watch may have fired.
    private var upcoming: [ContenderName]?

    /// How many of the newest commands a client asks for. One that is further behind lists all commands.
    private static let shortListing: Int32 = 8

    private var client: ZooKeeperClient { channel.client }

    init(_ name: String, on channel: CommandChannel) {
        self.channel = channel
        self.name = name
        record = NodePath.text(of: name, below: channel.clientsPath)
        attempt = Attempt(channel.client, channel.path, channel.acl)
    }

    /// Reads the client's record, or creates it for a new client. Must be called before any other method.
    func enrol(startingAt start: CommandChannel.Start) async throws(ZooKeeperError) {
        try await attempt.until { () throws(ZooKeeperError) in
            if let found = try await client.dataIfPresent(at: record) {
                // The error below replaces the decoder's error, which could quote another application's data.
                guard let progress = try? CommandProgress(configurationBytes: found.bytes) else {
                    throw ZooKeeperError(
                        .dataInconsistency, path: record, message: "the record of this client cannot be read")
                }
                (self.progress, version) = (progress, found.stat.version)
                return ()
            }
            let last = start == .oldest ? nil : try await channel.commands().last
            try await register(after: last?.sequence ?? -1)
            return nil
        }
    }

    private func register(after number: Int32) async throws(ZooKeeperError) {
        let new = CommandProgress(applied: number, started: number)
        do {
            try await client.create(record, try new.bytes(for: record), acl: channel.acl)
        } catch let error where error.code == .nodeExists {
            // The record exists already, and the caller reads it next.
        } catch let error where error.code == .noNode {
            try await attempt.makeParents(channel.clientsPath, .persistent)
        }
    }

    // MARK: - The next command

    /// Waits for the next unfinished command, and records that it has been started.
    ///
    /// - Returns: the command and the path of its node.
    func next() async throws(ZooKeeperError) -> (command: Command, node: String) {
        try await attempt.until(despite: [.noWatcher]) { () throws(ZooKeeperError) in
            guard let name = try await first() else {
                upcoming = nil
                _ = try await attempt.wait()
                return nil
            }
            let node = NodePath.text(of: name.text, below: channel.commandsPath)
            // The command may have been withdrawn since the listing.
            guard let found = try await client.dataIfPresent(at: node) else {
                upcoming?.removeLast()
                return nil
            }
            let command = Command(
                number: name.sequence, data: found.bytes, publishedMilliseconds: found.stat.ctime,
                isRepeated: progress.started >= name.sequence,
                missed: Int(name.sequence) - Int(progress.applied) - 1)
            if progress.started != command.number {
                try await write(CommandProgress(applied: progress.applied, started: command.number))
            }
            return (command, node)
        }
    }

    /// Returns the oldest unfinished command of the last listing. Any later command fires that listing's watch.
    private func first() async throws(ZooKeeperError) -> ContenderName? {
        if upcoming == nil { upcoming = try await list() }
        while let name = upcoming?.last, name.sequence <= progress.applied { upcoming?.removeLast() }
        return upcoming?.last
    }

    /// Lists the unfinished commands, the newest first, and sets a watch for new ones.
    private func list() async throws(ZooKeeperError) -> [ContenderName] {
        let applied = progress.applied
        var scope: ListingScope? = .newest(Self.shortListing)
        while true {
            var pipeline = Pipeline(attempt.client)
            let listing = pipeline.watchNames(below: channel.commandsPath, scope)
            await pipeline.send()
            guard let (children, change) = try await listing.valueIfPresent() else {
                try await attempt.makeParents(channel.commandsPath, .persistent)
                continue
            }
            attempt.arm(change, .children)
            let commands = children.names.compactMap(CommandChannel.command(named:))
            // The omitted commands are older than all listed ones, so they are finished if the next one is listed.
            if scope == nil || children.names.count == children.stat.numChildren
                || commands.contains(where: { $0.sequence - 1 <= applied })
            {
                return commands.filter { $0.sequence > applied }.sorted(by: >)
            }
            scope = nil
        }
    }

    // MARK: - The acknowledgement

    /// Stores a command's result and advances the record, in one transaction with the handler's operations.
    func acknowledge(
        _ number: Int32, at node: String, with outcome: CommandOutcome
    ) async throws(ZooKeeperError) {
        let done = CommandProgress(applied: number, started: progress.started)
        let path = NodePath.text(of: name, below: node)
        var result = try CommandChannel.Reply(outcome.text, failed: outcome.failed).bytes(for: path)
        var hasNode = true
        while true {
            let others = (hasNode ? [.create(path, result, acl: channel.acl)] : []) + outcome.operations
            do throws(ZooKeeperError) {
                return try await write(done, with: others)
            } catch {
                if hasNode, error.path == path, error.code == .noNode || error.code == .nodeExists {
                    // The command was removed while it ran, or already has an acknowledgement under this name. Retry
                    // without creating one.
                    hasNode = false
                } else if error.code == .badArguments, let note = try note(insteadOf: result, outcome.failed) {
                    // Replace an oversized result with a short note. Otherwise the command would stay unacknowledged
                    // and be executed again and again.
                    result = note
                } else {
                    if error.code == .cancelled { try await finish(done, with: others) }
                    throw error
                }
            }
        }
    }

    /// Acknowledges a completed command through the client's cleaner, because the cancelled task can no longer send
    /// requests.
    private func finish(_ done: CommandProgress, with others: [WriteOperation]) async throws(ZooKeeperError) {
        let write = try operations(for: done) + others
        await attempt.client.cleaner.repair("acknowledge a command", at: attempt.path) {
            client throws(ZooKeeperError) in try await client.transaction(write)
        }
        .value
    }

    /// Returns a short note to store in place of an oversized result; `nil` if the note would not be shorter.
    private func note(insteadOf result: [UInt8], _ failed: Bool) throws(ZooKeeperError) -> [UInt8]? {
        let text = "a result of \(result.count) bytes, which the servers did not take"
        let note = try CommandChannel.Reply(text, failed: failed).bytes(for: record)
        return note.count < result.count ? note : nil
    }

    // MARK: - The record

    /// Writes the record with a version check, in one transaction with `others`. The transaction is applied exactly
    /// once, even if replies are lost.
    private func write(_ new: CommandProgress, with others: [WriteOperation] = []) async throws(ZooKeeperError) {
        let write = try operations(for: new) + others
        var mayBeWritten = false
        while true {
            do throws(ZooKeeperError) {
                let isDone = mayBeWritten ? try await isWritten(new) : false
                if !isDone { try await client.transaction(write) }
                (progress, version) = (new, version &+ 1)
                return
            } catch {
                if error.path == record, error.code == .badVersion || error.code == .noNode {
                    throw ZooKeeperError(
                        .badVersion, path: record,
                        message: "another process applies commands under this client's name, or has removed its record")
                }
                try await attempt.recover(from: error)
                mayBeWritten = true
            }
        }
    }

    private func operations(for new: CommandProgress) throws(ZooKeeperError) -> [WriteOperation] {
        [.setData(record, try new.bytes(for: record), version: version)]
    }

    /// Returns whether a write whose reply was lost has been applied.
    private func isWritten(_ new: CommandProgress) async throws(ZooKeeperError) -> Bool {
        let found = try await client.data(at: record)
        if found.stat.version == version { return false }
        // If the version has grown by exactly one and the content matches, the write was this client's.
        // Content that cannot be decoded is another client's write.
        let progress = try? CommandProgress(configurationBytes: found.bytes)
        guard found.stat.version == version &+ 1, progress == new else {
            throw ZooKeeperError(.badVersion, path: record)
        }
        return true
    }
}
