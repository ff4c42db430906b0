import ConclaveClient
import ConclaveCore
import Synchronization

/// Follows a queue's index of due times, and returns the paused items to the line when they are due.
///
/// Every call that looks for an item asks it first, so no client owns a pause. It lists only the folders whose time has
/// come, and keeps each listing until a watch reports a change. Items that are not due therefore cost nothing.
final class DueItems: QueuePart {
    private struct State {
        /// This is no dictionary, so that a simulation removes the watches in the same order in every run.
        var listings: [(folder: String, names: [String], change: Watch)] = []
        var hasChanged = false
        /// The wall time at which the index has to be read again, even if it has not changed.
        var next: Int64? = 0
        var restsUntil = Instant.start
        var totals = (passes: 0, returned: 0)
        var onChange: (@Sendable () -> Void)?
    }

    let paused: PausedItems
    private let state = Mutex(State())
    private let turn = FairMutex()

    init(_ paused: PausedItems) { self.paused = paused }

    var client: ZooKeeperClient { paused.client }
    var settings: QueueSettings { paused.settings }

    /// The time until ``returnToLine()`` has work, or `nil` if it has none until the index changes.
    var timeUntilDue: Duration? {
        let (next, rest) = state.withLock { ($0.hasChanged ? 0 : $0.next, $0.restsUntil) }
        return next.map { max(client.runtime.wallTime.wait(until: $0), rest.duration(since: client.runtime.now)) }
    }

    /// Calls `action` whenever the index changes. It replaces an earlier action.
    func whenChanged(_ action: @escaping @Sendable () -> Void) { state.withLock { $0.onChange = action } }

    /// Moves the items that are due back into the line, and returns their number. Concurrent calls share one pass.
    @discardableResult
    func returnToLine() async throws(ZooKeeperError) -> Int {
        guard let wait = timeUntilDue, wait <= .zero else { return 0 }
        let before = state.withLock { $0.totals }
        try await turn.take(by: .never, path: settings.path)
        defer { turn.pass() }
        if state.withLock({ $0.totals.passes }) == before.passes {
            try await awaitConnection()
            let next = try await makeAttempt().repeating { () throws(ZooKeeperError) -> Int64? in
                state.withLock { ($0.next, $0.hasChanged) = (0, false) }
                do throws(ZooKeeperError) {
                    return try await visit(nodes.due, from: 0, spans: QueueNodes.dueSpans[...])
                } catch {
                    return try retryTime(after: error)
                }
            }
            state.withLock { ($0.next, $0.totals.passes) = (next, before.passes + 1) }
        }
        return state.withLock { $0.totals.returned } - before.returned
    }

    /// Resumes the due items below a folder that begins at the time `start`, and whose children span `spans.first`.
    /// Returns the time at which the folder needs another visit.
    private func visit(_ folder: String, from start: Int64, spans: ArraySlice<Int64>) async throws(ZooKeeperError)
        -> Int64?
    {
        let children = QueueNodes.dueChildren(try await names(below: folder), from: start, span: spans.first ?? 1)
        let now = client.runtime.wallTime.milliseconds
        let due = children.prefix { $0.time <= now }.map { ($0.time, NodePath.text(of: $0.name, below: folder)) }
        var next = [children.dropFirst(due.count).first?.time]
        if let span = spans.first {
            for (time, path) in due {
                next.append(try await visit(path, from: time, spans: spans.dropFirst()))
                // A folder that cannot be deleted has a new child, or is a container that the servers will delete.
                if time <= now - span, knownNames(below: path) == [] { try? await client.delete(path) }
            }
        } else {
            // Competing clients try different items first, and do not list a crowded second for each millisecond.
            var random = RuntimeRandom(client.runtime)
            let (entries, width) = (due.map(\.1).shuffled(using: &random), RecipeLimits.resumedAtOnce.value)
            for first in stride(from: 0, to: entries.count, by: width) {
                let errors = await withTaskGroup(of: ZooKeeperError?.self) { group in
                    for entry in entries[first...].prefix(width) { group.addTask { await self.resume(entry, folder) } }
                    return await group.reduce(into: [ZooKeeperError?]()) { $0.append($1) }
                }
                for case let error? in errors { next.append(try retryTime(after: error)) }
            }
            let rest = Duration.milliseconds(children.count > RecipeLimits.readBatch.value ? 100 : 0)
            state.withLock { $0.restsUntil = max($0.restsUntil, client.runtime.now.advanced(by: rest)) }
        }
        return next.compactMap(\.self).min()
    }

    /// Resumes the item of an entry in `folder`, and returns the error if the item is still paused.
    private func resume(_ entry: String, _ folder: String) async -> ZooKeeperError? {
        guard let name = nodes.item(ofDueEntry: entry, ordering: settings.ordering) else { return nil }
        do throws(ZooKeeperError) {
            if try await paused.resume(name, entry: entry) {
                state.withLock { $0.totals.returned += 1 }
            } else if knownNames(below: folder) != nil {
                // No other client has removed the entry, so its record was deleted by hand.
                try await client.deleteIfPresent(entry)
            }
            return nil
        } catch {
            return error
        }
    }

    /// Rethrows an error that interrupts the whole pass. Reports any other, and returns when to try again.
    private func retryTime(after error: ZooKeeperError) throws(ZooKeeperError) -> Int64 {
        if Cleaner.retries(after: error) || error.isSessionOver || error.code == .cancelled { throw error.withoutWrite }
        report(error, "a paused item cannot return to the queue yet")
        return client.runtime.wallTime.milliseconds(after: .seconds(1))
    }

    private func knownNames(below folder: String) -> [String]? {
        state.withLock { $0.listings.first { $0.folder == folder }?.names }
    }

    /// Lists and watches a folder, unless its last listing is still current.
    private func names(below folder: String) async throws(ZooKeeperError) -> [String] {
        if let known = knownNames(below: folder) { return known }
        // Most queues have no index, which a single request shows and watches.
        if folder == nodes.due, case (nil, let creation) = try await client.watchExists(folder) {
            return keep([], below: folder, until: creation)
        }
        do throws(ZooKeeperError) {
            let (children, change) = try await client.watchChildren(of: folder)
            return keep(children.names, below: folder, until: change)
        } catch let error where error.code == .noNode {
            forget(folder)
            return []
        }
    }

    private func keep(_ names: [String], below folder: String, until change: Watch) -> [String] {
        state.withLock { $0.listings.append((folder, names, change)) }
        change.whenSettled { [weak self] in self?.forget(folder) }
        return names
    }

    private func forget(_ folder: String) {
        state.withLock { state in
            state.listings.removeAll { $0.folder == folder }
            state.hasChanged = true
            return state.onChange
        }?()
    }
}
