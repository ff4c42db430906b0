import ConclaveClient
import ConclaveCore
import ConclaveSystem
import RecipeLayouts
import Synchronization

/// Follows a queue's index of due times, and returns the paused items to the line when they are due.
///
/// Every call that looks for an item asks it first, so no client owns a pause. It lists only the folders whose time has
/// come, and keeps each listing until a watch reports a change. Items that are not due therefore cost nothing.
final class DueItems: QueuePart {
    private struct State {
        /// This is no dictionary, so that a simulation removes the watches in the same order in every run.
        var listings: [WatchedNames] = []
        /// The wall time at which the index has to be read again, even if it has not changed.
        var next: Int64? = 0
        var restsUntil = Instant.start
        /// The pass over the index that is in progress. Concurrent calls share it.
        var pass: OneShot<Result<Int, ZooKeeperError>>?
        var onChange: (@Sendable () -> Void)?
    }

    /// What one pass has found.
    private struct Pass {
        let now: Int64
        var listings: [WatchedNames] = []
        var next: Int64?
        var returned = 0
        var rest = Duration.zero
    }

    let paused: PausedItems
    private let state = Mutex(State())

    init(_ paused: PausedItems) { self.paused = paused }

    var client: ZooKeeperClient { paused.client }
    var settings: QueueSettings { paused.settings }

    /// The time until ``returnToLine()`` has work, or `nil` if it has none until the index changes.
    var timeUntilDue: Duration? {
        state.withLock { state in
            guard let next = state.listings.contains(where: \.hasChanged) ? 0 : state.next else { return nil }
            let runtime = client.runtime
            return max(runtime.wallTime.wait(until: next), state.restsUntil.duration(since: runtime.now))
        }
    }

    /// Calls `action` whenever the index changes. It replaces an earlier action.
    func whenChanged(_ action: @escaping @Sendable () -> Void) { state.withLock { $0.onChange = action } }

    /// Moves the items that are due back into the line, and returns their number.
    @discardableResult
    func returnToLine() async throws(ZooKeeperError) -> Int {
        guard let wait = timeUntilDue, wait <= .zero else { return 0 }
        try await awaitConnection()
        return try await makeAttempt().repeating { () throws(ZooKeeperError) in
            let new = OneShot<Result<Int, ZooKeeperError>>()
            let running = state.withLock { state in exchange(&state.pass, with: state.pass ?? new) }
            // The pass has its own task, so that cancelling one caller does not stop it for the other callers.
            if running == nil { Task(executorPreference: client.runtime.executor) { new.fire(await self.makePass()) } }
            // The wait throws only when the task is cancelled.
            guard let result = try? await (running ?? new).wait() else {
                throw ZooKeeperError(.cancelled, path: settings.path)
            }
            return try result.get()
        }
    }

    private func makePass() async -> Result<Int, ZooKeeperError> {
        var pass = Pass(now: client.runtime.wallTime.milliseconds)
        var interruption: ZooKeeperError?
        do {
            try await visit(nodes.due, from: 0, spans: QueueNodes.dueSpans[...], &pass)
        } catch let error where Cleaner.retries(after: error) || error.isSessionOver {
            (interruption, pass.next) = (error.withoutWrite, 0)
        } catch {
            postpone(&pass, after: error)
        }
        // The old listings are released outside the lock.
        _ = state.withLock { [pass] state in
            (state.next, state.restsUntil, state.pass) = (pass.next, client.runtime.now.advanced(by: pass.rest), nil)
            return exchange(&state.listings, with: pass.listings)
        }
        return interruption.map { .failure($0) } ?? .success(pass.returned)
    }

    /// Returns the due items below a folder that begins at the time `start`, and whose children span `spans.first`.
    private func visit(
        _ folder: String, from start: Int64, spans: ArraySlice<Int64>, _ pass: inout Pass
    ) async throws(ZooKeeperError) {
        var known = state.withLock { $0.listings.first { $0.path.isSameNode(as: folder) } }
        if known?.hasChanged != false {
            let isRare = known == nil && folder == nodes.due
            known = try await WatchedNames(below: folder, isRare: isRare, client) { [weak self] in
                self?.state.withLock { $0.onChange }?()
            }
        }
        guard let listing = known else { return }
        pass.listings.append(listing)
        var due: [(name: QueueItemName, time: Int64)] = []
        for (time, child) in QueueNodes.dueChildren(listing.names, from: start, span: spans.first ?? 1) {
            guard time <= pass.now else {
                pass.next = min(pass.next ?? time, time)
                break
            }
            guard let span = spans.first else {
                due += nodes.item(ofDueEntry: child, ordering: settings.ordering).map { [($0, time)] } ?? []
                continue
            }
            let path = NodePath.text(of: child, below: folder)
            let place = pass.listings.count
            try await visit(path, from: time, spans: spans.dropFirst(), &pass)
            // A folder that cannot be deleted has a new child, or is a container that the servers will delete.
            if time <= pass.now - span, pass.listings[place].names.isEmpty { try? await client.delete(path) }
        }
        guard spans.isEmpty else { return }
        let batchLimit = RecipeLimits.readBatch.value
        if listing.names.count > batchLimit {
            // Competing clients begin at different items, and do not list a crowded second for each of its
            // milliseconds.
            let first = Int(client.runtime.random() % UInt64(max(1, due.count)))
            (due, pass.rest) = (Array(due[first...] + due[..<first]), max(pass.rest, .milliseconds(100)))
        }
        var (rest, batch) = (due[...], ReadBatch(count: 16))
        while !rest.isEmpty {
            let entries = Array(rest.prefix(batch.count))
            rest = rest.dropFirst(entries.count)
            batch.learn(try await resume(entries, of: listing, &pass))
        }
    }

    /// Returns the size of the largest record.
    private func resume(
        _ entries: [(name: QueueItemName, time: Int64)], of listing: WatchedNames, _ pass: inout Pass
    ) async throws(ZooKeeperError) -> Int? {
        var items: [(name: QueueItemName, node: NodeData, entry: String?)] = []
        for (entry, result) in zip(entries, try await client.read(entries.map { .data(nodes.paused($0.name)) })) {
            let path = nodes.dueEntry(entry.name, at: entry.time)
            switch result {
            case .data(let node) where ItemRecord(node.bytes)?.dueMilliseconds ?? entry.time == entry.time:
                items.append((entry.name, node, path))
            case .failed(let error) where error.code != .noNode: postpone(&pass, after: error)
            // Another client was faster, unless the entry is still there. Then its record was deleted by hand.
            case .data, .failed, .children: if !listing.hasChanged { try await client.deleteIfPresent(path) }
            }
        }
        guard !items.isEmpty else { return nil }
        let results = try await paused.resume(items)
        pass.returned += results.count { $0 == nil }
        for case (let item, let error?) in zip(items, results) {
            if error.code.isWorthReconnecting || error.isSessionOver { throw error }
            let wasOvertaken = error.code == .noNode && [nodes.paused(item.name), item.entry].contains(error.path)
            if !wasOvertaken { postpone(&pass, after: error) }
        }
        return items.map(\.node.bytes.count).max()
    }

    private func postpone(_ pass: inout Pass, after error: ZooKeeperError) {
        report(error, "a paused item cannot return to the queue yet")
        (pass.next, pass.rest) = (0, .seconds(1))
    }
}
