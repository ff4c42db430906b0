import ConclaveClient
import ConclaveCore

/// Claims items in one session and hands them to a body.
struct QueueConsumer<Item: Sendable>: Sendable {
    typealias Body = (QueueDelivery<Item>) async throws -> Void
    typealias Listener = @Sendable (QueueDelivery<Item>, any Error) -> Void

    let core: QueueCore<Item>
    let pauses: RetryPauses
    let onFailure: Listener?
    let shutdown: GracefulShutdown

    /// Runs `concurrency` consumer loops in parallel. The first loop that throws cancels the others.
    func run(
        concurrency: Int, _ body: @escaping @Sendable (QueueDelivery<Item>) async throws -> Void
    ) async throws(ZooKeeperError) {
        let error = await withTaskGroup(of: ZooKeeperError?.self, returning: ZooKeeperError?.self) { group in
            for _ in 0..<max(1, concurrency) {
                group.addTask {
                    do throws(ZooKeeperError) {
                        try await run { try await body($0) }
                        return nil
                    } catch {
                        return error
                    }
                }
            }
            defer { group.cancelAll() }
            for await error in group where error != nil { return error }
            return nil
        }
        if let error { throw error }
    }

    /// Claims and handles one item at a time. Returns at a graceful shutdown, and throws if a claim fails or the
    /// task is cancelled.
    func run(_ body: Body) async throws(ZooKeeperError) {
        while !shutdown.isRequested {
            let claimed = try await shutdown.interrupting { () throws(ZooKeeperError) in
                try await core.taker.claim(.until(.never))
            }
            guard case let delivery?? = claimed else { return }
            // A last delivery is handled even during the shutdown, because putting it back may have to count it, and
            // would then make it a dead letter.
            if shutdown.isRequested, !delivery.isLast {
                await putBack(delivery)
            } else {
                try await handle(delivery, body)
            }
            // Wait until the delivery's outcome is recorded, because the client may be closed as soon as `run` returns.
            await delivery.waitUntilSettled()
        }
    }

    /// Returns an item whose claim was under way when the shutdown was requested.
    private func putBack(_ delivery: QueueDelivery<Item>) async {
        do {
            try await delivery.putBack()
        } catch {
            if !error.isCancellation { core.report(error, "the item \(delivery.name) could not be put back") }
        }
    }

    /// Runs the body, and then finishes the item or gives it back.
    private func handle(_ delivery: QueueDelivery<Item>, _ body: Body) async throws(ZooKeeperError) {
        // The body's error, if it has failed by itself.
        var failure: (any Error)?
        // SAFETY: The reference is used only inside the scope below, which this task awaits, and `isCancelled` may be
        // read on any thread.
        let consumer = withUnsafeCurrentTask(body: { $0 })
        do {
            try await delivery.hold.scope {
                var hasReturned = false
                do {
                    try await body(delivery)
                    hasReturned = true
                    // A cancelled body may have left out a part of its work, unless it has ended the delivery itself.
                    if delivery.hold.isLive { try Task.checkCancellation() }
                } catch {
                    let hasCancelledItself =
                        Task.isCancelled && consumer?.isCancelled != true && !core.client.scopes.isClosing
                        && delivery.hold.loss == nil
                    let isStop = hasCancelledItself ? false : await shutdown.isStop(error, on: core.client)
                    if !isStop { failure = error }
                    // A body that was cancelled because the claim was lost has nothing to give back.
                    guard delivery.hold.isLive else { throw error }
                    try await giveBack(delivery, failure: isStop ? nil : error, hasReturned: hasReturned)
                    throw error
                }
                guard delivery.hold.isLive else { return }
                // Finish the item even if the task is cancelled from now on, because the client may be closed next.
                try await core.client.runToEnd { () async throws(ZooKeeperError) in try await delivery.complete() }
            }
        } catch {
            let isCancelled = Task.isCancelled
            let isStopping = shutdown.isRequested || core.client.scopes.isClosing
            if !isCancelled, !isStopping || !error.isCancellation { failure = error }
            if let failure {
                core.report(failure, "delivery \(delivery.count) of the item \(delivery.name) has failed")
                onFailure?(delivery, failure)
            }
            // The failure of one item does not stop the consumer. The next claim throws if the session is over.
            if isCancelled { throw ZooKeeperError(.cancelled, path: core.settings.path) }
        }
    }

    /// - Parameter failure: the body's error, or `nil` if the body has ended because its consumer is being stopped.
    private func giveBack(
        _ delivery: QueueDelivery<Item>, failure: (any Error)?, hasReturned: Bool
    ) async throws(ZooKeeperError) {
        if let failure { return try await delivery.fail(pausing: pauses, because: failure.descriptionForEvents) }
        guard hasReturned else { return try await delivery.putBack() }
        // Such a body may have done all its work. If the delivery did not count, it could be repeated for ever.
        let reason =
            "the closure has returned after its cancellation, so delivery \(delivery.count) of the item "
            + "\(delivery.name) counts, and the item is given back; call finish() if the work is complete"
        core.client.tell(RecipeEvent(.failed, of: .queue, at: core.settings.path, reason: reason))
        try await core.client.runToEnd { () async throws(ZooKeeperError) in try await delivery.giveBack() }
    }
}
