import ConclaveClient
import ConclaveCore
import ConclaveSystem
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
        var returned = 0
        /// Fires when the running pass has ended or has filled two more rounds; `nil` if no pass is running.
        var progress: OneShot<Result<Void, ZooKeeperError>>?
        var onChange: (@Sendable () -> Void)?
    }

    let paused: PausedItems
    private let state = Mutex(State())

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

    /// Moves items that are due back into the line, and returns their number. Concurrent calls share one pass over the
    /// index. It has its own task, so that the calls need not wait for all of a large number of items.
    @discardableResult
    func returnToLine() async throws(ZooKeeperError) -> Int {
        guard let wait = timeUntilDue, wait <= .zero else { return 0 }
        let before = state.withLock { $0.returned }
        try await awaitConnection()
        try await makeAttempt().repeating { () throws(ZooKeeperError) in
            let new = OneShot<Result<Void, ZooKeeperError>>()
            let running = state.withLock { state in exchange(&state.progress, with: state.progress ?? new) }
            if running == nil { Task(executorPreference: client.runtime.executor) { await self.makePass() } }
            // The wait throws only when the task is cancelled.
            try ((try? await (running ?? new).wait()) ?? .failure(ZooKeeperError(.cancelled, path: nodes.items))).get()
        }
        return state.withLock { $0.returned } - before
    }

    private func makePass() async {
        state.withLock { ($0.next, $0.hasChanged) = (0, false) }
        let outcome: Result<Int64?, ZooKeeperError>
        do {
            outcome = .success(try await visit(nodes.due, from: 0, spans: QueueNodes.dueSpans[...]))
        } catch {
            outcome = Result { () throws(ZooKeeperError) in try retryTime(after: error) }
        }
        state.withLock { state in
            if case .success(let next) = outcome { state.next = next }
            return state.progress.take()
        }?.fire(outcome.map { _ in })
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
            let width = RecipeLimits.resumedAtOnce.value
            var (entries, random) = (due.map(\.1)[...], RuntimeRandom(client.runtime))
            while !entries.isEmpty {
                let (round, before) = (entries.prefix(width), state.withLock { $0.returned })
                let errors = await withTaskGroup(of: ZooKeeperError?.self) { group in
                    for entry in round { group.addTask { await self.resume(entry, folder) } }
                    return await group.reduce(into: [ZooKeeperError?]()) { $0.append($1) }
                }
                for case let error? in errors { next.append(try retryTime(after: error)) }
                entries = entries.dropFirst(round.count)
                let after = state.withLock { $0.returned }
                // The earliest items come first, until another client competes for them.
                if after - before < round.count { entries.shuffle(using: &random) }
                guard after / (2 * width) > before / (2 * width) else { continue }
                state.withLock { exchange(&$0.progress, with: OneShot()) }?.fire(.success(()))
            }
            // A crowded second is not listed again for each of its milliseconds.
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
                state.withLock { $0.returned += 1 }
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
        if Cleaner.retries(after: error) || error.isSessionOver { throw error.withoutWrite }
        report(error, "a paused item cannot return to the queue yet")
        return client.runtime.wallTime.milliseconds(after: .seconds(1))
    }

    private func knownNames(below folder: String) -> [String]? {
        state.withLock { $0.listings.first { $0.folder == folder }?.names }
    }

    /// Lists and watches a folder, unless its last listing is still current.
    private func names(below folder: String) async throws(ZooKeeperError) -> [String] {
        if let known = knownNames(below: folder) { return known }
        let listing: (names: [String], change: Watch)
        do throws(ZooKeeperError) {
            // Most queues have no index, which a single request shows and watches.
            if folder == nodes.due, case (nil, let creation) = try await client.watchExists(folder) {
                listing = ([], creation)
            } else {
                let (children, change) = try await client.watchChildren(of: folder)
                listing = (children.names, change)
            }
        } catch let error where error.code == .noNode {
            forget(folder)
            return []
        }
        state.withLock { $0.listings.append((folder, listing.names, listing.change)) }
        listing.change.whenSettled { [weak self] in self?.forget(folder) }
        return listing.names
    }

    private func forget(_ folder: String) {
        state.withLock { state in
            state.listings.removeAll { $0.folder == folder }
            state.hasChanged = true
            return state.onChange
        }?()
    }
}
