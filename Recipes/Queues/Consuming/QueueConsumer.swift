import ConclaveClient
import ConclaveCore

/// Claims items in one session and hands them to a body.
struct QueueConsumer<Item: QueueItem>: Sendable {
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
        var failures = 0
        while !shutdown.isRequested {
            // An item claimed just as the shutdown begins is still handled, because its delivery has been counted.
            let claimed = try await shutdown.interrupting { () throws(ZooKeeperError) in
                try await core.taker.claim(.until(.never))
            }
            guard case let delivery?? = claimed else { return }
            failures = try await handle(delivery, body) ? 0 : failures + 1
            // Wait until the delivery's outcome is recorded, because the client may be closed as soon as `run` returns.
            await delivery.waitUntilSettled()
            let rest = failures == 0 ? .zero : pauses.rest(afterFailures: failures)
            guard rest > .zero else { continue }
            // If the sleep is cancelled, the next claim throws `cancelled`.
            _ = try? await shutdown.interrupting { try await core.client.runtime.sleep(for: rest) }
        }
    }

    /// Runs the body, and then finishes the item or gives it back. Returns whether the item was handled without an
    /// error.
    private func handle(_ delivery: QueueDelivery<Item>, _ body: Body) async throws(ZooKeeperError) -> Bool {
        // The body's error, if it has failed by itself and so the delivery counts.
        var failure: (any Error)?
        do {
            try await delivery.hold.scope {
                do {
                    try await body(delivery)
                    // A cancelled body may have left out a part of its work, unless it has ended the delivery itself.
                    if delivery.hold.isLive { try Task.checkCancellation() }
                } catch {
                    let isStop = await shutdown.isStop(error, on: core.client)
                    if !isStop { failure = error }
                    // A body that was cancelled because the claim was lost has nothing to give back.
                    guard delivery.hold.isLive else { throw error }
                    if isStop {
                        try await delivery.putBack()
                    } else {
                        try await delivery.giveBack(after: pauses.pause(afterDelivery: delivery.count))
                    }
                    throw error
                }
                guard delivery.hold.isLive else { return }
                // Finish the item even if the task is cancelled from now on, because the client may be closed next.
                try await core.client.runToEnd { () async throws(ZooKeeperError) in try await delivery.finish() }
            }
            return true
        } catch {
            let isCancelled = Task.isCancelled
            let isStopping = shutdown.isRequested || core.client.scopes.isClosing
            if !isCancelled, !isStopping || !error.isCancellation { failure = error }
            if let failure {
                core.report(failure, "delivery \(delivery.count) of the item \(delivery.name) has failed")
                onFailure?(delivery, failure)
            }
            if isCancelled { throw ZooKeeperError(.cancelled, path: core.settings.path) }
            // The failure of one item does not stop the consumer. The next claim throws if the session is over.
            return false
        }
    }
}
