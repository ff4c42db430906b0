import ConclaveClient
import ConclaveCore
import Recipes

/// `conclave queue take`: claims an item, prints it, and only then removes it. An item that cannot be printed keeps its
/// place in the queue.
struct QueueTaker: Sendable {
    private enum Taken: Sendable {
        case claimed(QueueDelivery<[UInt8]>)
        /// An item that was removed without a claim, because it is too large to claim or this client may only delete
        /// it.
        case removed([UInt8])
    }

    private let form: QueueForm
    private let followsItems: Bool
    private let settings: QueueForm.Settings
    private let queue: ToolQueue
    private let wait: Duration?
    private let console: Console

    init(_ form: QueueForm, _ settings: QueueForm.Settings, followsItems: Bool, wait: Duration?, console: Console) {
        self.form = form
        self.followsItems = followsItems
        self.settings = settings
        self.wait = wait
        self.console = console
        queue = ToolQueue(form, settings, followsItems: followsItems)
    }

    /// Takes `count` items and prints them. `printed` converts an item to the bytes that are written.
    ///
    /// If the output is a file, the items that are ready are claimed and removed in batches, which share their round
    /// trips and syncs. A slow reader of a pipe would keep such a batch from the other consumers.
    func take(_ count: Int, isLine: Bool, as printed: ([UInt8]) -> [UInt8]) async throws {
        let path = settings.path
        var (left, batchLimit) = (count, console.mayStall ? 1 : RecipeLimits.readAhead.value)
        while left > 0 {
            let line = WaitReporter(console: console, path: path, session: .none, isQuiet: wait == .zero)
            guard let first = try await line.during({ try await next() }, saying: { "waiting for an item at \(path)" })
            else {
                throw ToolFailure("there is no item at \(path)", status: ExitCode.notAcquired)
            }
            let followers = await claim(upTo: min(left, batchLimit) - 1)
            if followers == nil { batchLimit = 1 }
            try await deliver([first] + (followers ?? []).map(Taken.claimed), isLine: isLine, as: printed)
            left -= 1 + (followers?.count ?? 0)
        }
    }

    /// Prints items and removes them. If one cannot be printed, it returns to the queue with those that follow it.
    private func deliver(_ batch: [Taken], isLine: Bool, as printed: ([UInt8]) -> [UInt8]) async throws {
        var done = 0
        let outcome = Result {
            for taken in batch {
                switch taken {
                case .claimed(let delivery): try console.deliver(printed(delivery.item), isLine: isLine)
                case .removed(let item): try console.deliver(printed(item), isLine: isLine)
                }
                done += 1
            }
        }
        // Returning and removing the items run in new tasks, so that cancellation of this task cannot interrupt them.
        let tasks = batch.enumerated().map { [done] place, taken in
            Task {
                guard place < done else { return await giveBack(taken) }
                if case .claimed(let delivery) = taken { try await remove(delivery) }
            }
        }
        var removals: [Result<Void, any Error>] = []
        for task in tasks { removals.append(await task.result) }
        for result in [outcome] + removals { try result.get() }
    }

    /// Claims the items that are ready, and returns them in the queue's order. Returns `nil` if a claim has failed. The
    /// other items are then put back, so that they do not overtake one that can only be taken.
    private func claim(upTo count: Int) async -> [QueueDelivery<[UInt8]>]? {
        var (claimed, hasFailed) = ([QueueDelivery<[UInt8]>](), false)
        await withThrowingTaskGroup(of: QueueDelivery<[UInt8]>?.self) { group in
            for _ in 0..<count {
                group.addTask {
                    try await QueueClaiming.$refusesLargeItems.withValue(true) { try await queue.tryReceive() }
                }
            }
            while let result = await group.nextResult() {
                switch result {
                case .success(let delivery): claimed += delivery.map { [$0] } ?? []
                case .failure: hasFailed = true
                }
            }
        }
        guard !hasFailed else {
            for delivery in claimed { await Task { await giveBack(.claimed(delivery)) }.value }
            return nil
        }
        let ordering = (followsItems ? QueueForm.of(items: claimed.map(\.name)).form : form).ordering
        return claimed.compactMap { delivery in QueueItemName(delivery.name, ordering: ordering).map { ($0, delivery) }
        }
        .sorted { $0.0 < $1.0 }.map(\.1)
    }

    /// Gets the first item in the queue. Returns `nil` if none is available within the timeout.
    private func next() async throws -> Taken? {
        do {
            do {
                return try await QueueClaiming.$refusesLargeItems.withValue(true) {
                    try await (wait == .zero ? queue.tryReceive() : queue.receive(wait)).map(Taken.claimed)
                }
            } catch let error as ZooKeeperError where [.badArguments, .noAuth, .quotaExceeded].contains(error.code) {
                return try await (wait == .zero ? queue.shared.tryTake() : queue.shared.take(timeout: wait)).map(
                    Taken.removed)
            }
        } catch let error as ZooKeeperError where error.code == .deadlineExceeded {
            return nil
        }
    }

    private func remove(_ delivery: QueueDelivery<[UInt8]>) async throws {
        do {
            try await delivery.finish()
        } catch {
            throw ToolFailure(
                "\(delivery.name) was printed, but may be handed out again: \(error.message)",
                status: Tool.failure(error).status)
        }
    }

    private func giveBack(_ taken: Taken) async {
        switch taken {
        // A failure can be ignored, because the claim is released anyway when the session ends.
        case .claimed(let delivery): try? await delivery.putBack()
        case .removed(let item):
            do {
                _ = try await form.put([item], settings, timeout: .seconds(5))
            } catch {
                console.errorLine(
                    "\(Tool.name) queue: an item was neither printed nor put back (\(Tool.failure(error).message)); "
                        + "in base64: \(Base64.encode(item))")
            }
        }
    }
}
