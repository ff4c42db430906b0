import ConclaveClient
import ConclaveCore
import ConclaveSystem
import RecipeLayouts
import Recipes

/// The actions of `conclave queue` that show, retry or remove single items.
extension QueueTool {
    static func list(
        _ queue: SharedQueue<[UInt8]>, _ settings: QueueForm.Settings, isDelayed: Bool, asJSON: Bool, _ console: Console
    ) async throws {
        let (now, nodes) = (SystemClock.wallTime().milliseconds, QueueNodes(items: settings.path))
        let isDead = try await origin(of: settings) != nil
        var rows: [[String]] = []
        try await queue.forEach(limit: settings.limit ?? 1_000) { entry in
            let state = ItemState(entry, isDead: isDead, due: isDelayed ? entry.rank : nil, now: now)
            guard !asJSON else { return console.line(object(entry, state).text) }
            let failure = entry.failedMilliseconds.map {
                "failed at \(DateText.precise($0)): \(entry.lastFailure?.visible() ?? "")"
            }
            rows.append([
                entry.name, entry.rank.map { "\($0)" } ?? "", DateText.precise(entry.sinceMilliseconds),
                entry.deliveries == 0 ? "" : "tried \(entry.deliveries)×", state.text,
                DataText.preview(entry.bytes, limit: 60), failure ?? "",
            ])
        }
        for line in Columns.table(rows) { console.line(line) }
        // The note is optional, so a client that may not read the dead letters gets none.
        guard !asJSON, let dead = try? await settings.client.exists(nodes.dead)?.numChildren, dead > 0 else { return }
        let count = PathKind.count(Int(dead), "dead letter")
        console.errorLine("\(Tool.name) queue: \(count); see '\(Tool.name) queue list \(nodes.dead)'")
    }

    private static func object(_ entry: QueueEntry, _ state: ItemState) -> JSON {
        let optional: [(key: String, value: JSON?)] = [
            ("rank", entry.rank.map(JSON.integer)), ("consumer", entry.consumer.map(JSON.string)),
            ("state", .string(state.name)), ("runningSince", entry.claimedMilliseconds.map(JSON.integer)),
            ("retryAt", entry.retryMilliseconds.map(JSON.integer)),
            ("originalName", entry.originalName.map(JSON.string)),
            ("failedAt", entry.failedMilliseconds.map(JSON.integer)), ("failure", entry.lastFailure.map(JSON.string)),
        ]
        let members: [(key: String, value: JSON)] = [
            ("name", .string(entry.name)), member(entry.bytes), ("since", .integer(entry.sinceMilliseconds)),
            ("deliveries", .integer(Int64(entry.deliveries))),
        ]
        return .object(members + optional.compactMap { key, value in value.map { (key, $0) } })
    }

    static func member(_ item: [UInt8]) -> (key: String, value: JSON) {
        if let text = String(validating: item, as: UTF8.self) { return ("item", .string(text)) }
        return ("itemBase64", .string(Base64.encode(item)))
    }

    /// Returns the path of the queue whose dead letters are at the path of `settings`, if there is such a queue.
    static func origin(of settings: QueueForm.Settings) async throws -> String? {
        guard let origin = QueueNodes(items: settings.path).origin, NodePath(origin.items).violation == nil else {
            return nil
        }
        let found = try await settings.client.read([.data(origin.items), .data(origin.state)])
        let isMissing = found.allSatisfy { if case .failed(let error) = $0 { error.code == .noNode } else { false } }
        return isMissing ? nil : origin.items
    }

    /// Runs the paused item or the dead letter with this name now.
    ///
    /// - Parameters:
    ///   - isLetter: whether the name is that of a node below `PATH-dead`, and nothing else.
    ///   - keepsPlace: whether a dead letter gets its original priority and layout, if they are known.
    static func retry(
        _ name: String, isLetter: Bool, _ form: QueueForm, keepsPlace: Bool, _ settings: QueueForm.Settings
    ) async throws {
        let (queue, dead) = (form.queueOperator(settings), QueueNodes(items: settings.path).dead)
        var letters = [name]
        if !isLetter {
            if try await queue.endPause(of: name) { return }
            // A dead letter's own name does not count here, because an unrelated item may have had it.
            letters = try await self.letters(of: settings) { $0.originalName == name }
        }
        guard letters.count < 2 else { throw ambiguity(name, letters, "retry", dead) }
        guard let letter = letters.first, try await queue.retry(letter: letter, at: form.place, keepsPlace: keepsPlace)
        else {
            let hint = isLetter ? "" : "; for a dead letter's own name, use '\(Tool.name) queue retry \(dead) NAME'"
            throw ToolFailure("\(settings.path) has no paused item or free dead letter named \(name.visible())\(hint)")
        }
    }

    /// Removes the item with this name, or the dead letter that has come from it.
    static func remove(_ name: String, _ settings: QueueForm.Settings) async throws {
        let (client, dead) = (settings.client, QueueNodes(items: settings.path).dead)
        if try await QueueOperator(client, at: settings.path).remove(name) { return }
        // A dead letter's own name does not count here, because an unrelated item may just have finished under it.
        let letters = try await letters(of: settings) { $0.originalName == name }
        guard letters.count < 2 else { throw ambiguity(name, letters, "remove", dead) }
        guard let letter = letters.first, try await QueueOperator(client, at: dead).remove(letter) else {
            throw ToolFailure("\(settings.path) has no item named \(name.visible())")
        }
    }

    private static func letters(
        of settings: QueueForm.Settings, where matches: (QueueEntry) -> Bool
    ) async throws -> [String] {
        var names: [String] = []
        try await DistributedQueue<[UInt8]>(settings.client, at: settings.path).deadLetters.forEach(limit: .max) {
            if matches($0) { names.append($0.name) }
        }
        return names
    }

    private static func ambiguity(_ name: String, _ letters: [String], _ action: String, _ dead: String) -> ToolFailure
    {
        ToolFailure(
            "\(name) fits the dead letters \(letters.joined(separator: " and ")); "
                + "name one of them in '\(Tool.name) queue \(action) \(dead) NAME'")
    }
}

/// What an item of a queue is doing.
private struct ItemState {
    /// The value of `state` in the JSON output.
    let name: String
    let text: String

    /// - Parameter due: the due time of an item of a delay queue.
    init(_ entry: QueueEntry, isDead: Bool, due: Int64?, now: Int64) {
        func time(from start: Int64, to end: Int64) -> String {
            DurationText.format(.milliseconds(end > start ? end &- start : 0))
        }
        if let consumer = entry.consumer, let start = entry.claimedMilliseconds {
            let identity = DataText.text(Array(consumer.utf8), forTerminal: true)
            (name, text) = ("running", "running for \(time(from: start, to: now)) with \(identity)")
        } else if let end = entry.retryMilliseconds {
            (name, text) = ("paused", end > now ? "retry in \(time(from: now, to: end))" : "retry is due")
        } else if isDead {
            (name, text) = ("dead", entry.originalName.map { "dead, was \($0.visible())" } ?? "dead")
        } else if let due, due > now {
            (name, text) = ("delayed", "due in \(time(from: now, to: due))")
        } else {
            (name, text) = ("waiting", "waiting")
        }
    }
}
