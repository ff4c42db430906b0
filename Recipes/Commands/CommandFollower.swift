import ConclaveClient
import ConclaveCore

/// What a client of a ``CommandChannel`` does: takes the commands one by one in their order and acknowledges each.
///
/// The client's own persistent node, its record, says which command was done last and which was begun. It is written
/// under its version: of two processes that use one name the second to write fails. Acknowledgement, record and what the
/// command is to change in the ensemble are one transaction.
final class CommandFollower {
    private let channel: CommandChannel
    private let name: String
    private let record: String
    private let attempt: Attempt
    /// What the record holds, and its version.
    private var (progress, version) = (CommandProgress(applied: -1, started: -1), Int32(0))

    private var client: ZooKeeperClient { channel.client }

    init(_ name: String, on channel: CommandChannel) {
        self.channel = channel
        self.name = name
        record = NodePath.text(of: name, below: channel.clientsPath)
        attempt = Attempt(channel.client, channel.path, channel.acl)
    }

    /// Reads the record, or makes it for a new client. Comes before all else.
    func enrol(startingAt start: CommandChannel.Start) async throws(ZooKeeperError) {
        while true {
            do throws(ZooKeeperError) {
                if let found = try await client.dataIfPresent(at: record) {
                    guard let progress = try? CommandProgress(configurationBytes: found.bytes) else {
                        throw ZooKeeperError(
                            .dataInconsistency, path: record, message: "the record of this client cannot be read")
                    }
                    (self.progress, version) = (progress, found.stat.version)
                    return
                }
                let last = start == .oldest ? nil : try await channel.commands().last
                try await register(after: last?.sequence ?? -1)
            } catch {
                try await attempt.recover(from: error)
            }
        }
    }

    private func register(after number: Int32) async throws(ZooKeeperError) {
        let new = CommandProgress(applied: number, started: number)
        do {
            try await client.create(record, try new.bytes(for: record), acl: channel.acl)
        } catch let error where error.code == .nodeExists {
            // What is there is read.
        } catch let error where error.code == .noNode {
            try await attempt.makeParents(channel.clientsPath, .persistent)
        }
    }

    // MARK: - The next command

    /// Waits for a command that is not done yet, and notes that it is begun.
    ///
    /// - Returns: also the path of its node.
    func next() async throws(ZooKeeperError) -> (command: Command, node: String) {
        while true {
            do throws(ZooKeeperError) {
                guard let name = try await first() else {
                    _ = try await attempt.wait()
                    continue
                }
                let node = NodePath.text(of: name.text, below: channel.commandsPath)
                // Withdrawn between the two looks.
                guard let found = try await client.dataIfPresent(at: node) else { continue }
                let command = Command(
                    number: name.sequence, data: found.bytes, publishedMilliseconds: found.stat.ctime,
                    isRepeated: progress.started >= name.sequence,
                    missed: Int(name.sequence) - Int(progress.applied) - 1)
                if progress.started != command.number {
                    try await write(CommandProgress(applied: progress.applied, started: command.number))
                }
                return (command, node)
            } catch {
                // Somebody who removes the watch has not removed the commands.
                if error.code != .noWatcher { try await attempt.recover(from: error) }
            }
        }
    }

    /// The first command that is not done; if there is none, a watch tells of the next.
    private func first() async throws(ZooKeeperError) -> ContenderName? {
        let applied = progress.applied
        while true {
            do {
                let names = try await attempt.watchChildren(of: channel.commandsPath).names
                return names.lazy.compactMap(CommandChannel.command(named:)).filter { $0.sequence > applied }.min()
            } catch let error where error.code == .noNode {
                try await attempt.makeParents(channel.commandsPath, .persistent)
            }
        }
    }

    // MARK: - The acknowledgement

    /// Says what came of a command, in one transaction with what it is to change.
    func acknowledge(
        _ number: Int32, at node: String, with outcome: CommandOutcome
    ) async throws(ZooKeeperError) {
        let done = CommandProgress(applied: number, started: progress.started)
        let path = NodePath.text(of: name, below: node)
        var result = try CommandResult(outcome.text, failed: outcome.failed).bytes(for: path)
        var hasNode = true
        while true {
            let others = (hasNode ? [.create(path, result, acl: channel.acl)] : []) + outcome.operations
            do throws(ZooKeeperError) {
                return try await write(done, with: others)
            } catch {
                if hasNode, error.path == path, error.code == .noNode || error.code == .nodeExists {
                    // The command was removed while it was carried out, or an acknowledgement is there that nobody expects.
                    hasNode = false
                } else if error.code == .badArguments, let note = try note(insteadOf: result, outcome.failed) {
                    // Else the command would be carried out again and again.
                    result = note
                } else {
                    if error.code == .cancelled { try await finish(done, with: others) }
                    throw error
                }
            }
        }
    }

    /// The work was done: that is still said, and not by the task that is cancelled.
    private func finish(_ done: CommandProgress, with others: [WriteOperation]) async throws(ZooKeeperError) {
        let write = try operations(for: done) + others
        await attempt.client.cleaner.repair("acknowledge a command", at: attempt.path) {
            client throws(ZooKeeperError) in try await client.transaction(write)
        }
        .value
    }

    /// What is said instead of a result that is too long; `nil` if that is no shorter.
    private func note(insteadOf result: [UInt8], _ failed: Bool) throws(ZooKeeperError) -> [UInt8]? {
        let text = "a result of \(result.count) bytes, which the servers did not take"
        let note = try CommandResult(text, failed: failed).bytes(for: record)
        return note.count < result.count ? note : nil
    }

    // MARK: - The record

    /// Writes the record under its version, and others in the same transaction. Once, also if answers are lost.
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

    /// Whether a write was performed whose answer was lost.
    private func isWritten(_ new: CommandProgress) async throws(ZooKeeperError) -> Bool {
        let found = try await client.data(at: record)
        if found.stat.version == version { return false }
        // One write further, and with what was written, it is the own one.
        let progress = try? CommandProgress(configurationBytes: found.bytes)
        guard found.stat.version == version &+ 1, progress == new else {
            throw ZooKeeperError(.badVersion, path: record)
        }
        return true
    }
}
