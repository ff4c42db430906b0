import ConclaveSystem
import Recipes
import Synchronization

/// A recipe whose requests arrive at a fixed rate, whether or not earlier requests have finished.
package enum ArrivingRecipe: String, CaseIterable, Sendable {
    case lock
    case readLock = "read-lock"
    case semaphore
    case queue

    private typealias Request = @Sendable (_ timeout: Duration) async throws -> Void

    private static let sessions = 32

    /// What one request does.
    package var text: String {
        switch self {
        case .lock: "an exclusive lock"
        case .readLock: "a read lock"
        case .semaphore: "one of a semaphore's eight leases"
        case .queue: "a put and a take of 100 bytes"
        }
    }

    /// The same requests in a closed loop, in which each session waits for one request before it sends the next.
    var capacity: RecipeMeasurement {
        RecipeMeasurement(name: "capacity-\(rawValue)", text: "\(text), by \(Self.sessions) sessions that each wait") {
            environment in
            try await environment.withClients(Self.sessions) { clients in
                try await environment.rate(
                    clients.map { client in
                        let perform = request(by: client, environment)
                        // The timeout never expires, but its timer costs as much as in the open loop.
                        return { try await perform(.seconds(30)) }
                    }, closing: clients)
            }
        }
    }

    /// The open loop, at the environment's arrival rate.
    package var arrivals: RecipeMeasurement {
        RecipeMeasurement(
            name: "arrivals-\(rawValue)", text: "\(text), at a fixed rate with a timeout: the successes"
        ) { environment in
            try await environment.withClients(Self.sessions) { clients in
                let requests = clients.map { request(by: $0, environment) }
                // The first request of a session creates or looks up the recipe's nodes.
                for request in requests { try await request(.seconds(30)) }
                return try await Self.offer(requests, environment)
            }
        }
    }

    private func request(by client: ZooKeeperClient, _ environment: RecipeEnvironment) -> Request {
        let path = environment.folder + "/" + rawValue
        switch self {
        case .lock:
            let lock = DistributedLock(client, at: path)
            return { try await lock.withLock(timeout: $0) { _ in } }
        case .readLock:
            let lock = ReadWriteLock(client, at: path)
            return { try await lock.withReadLock(timeout: $0) { _ in } }
        case .semaphore:
            let semaphore = DistributedSemaphore(client, at: path, limit: 8)
            return { try await semaphore.withLease(timeout: $0) { _ in } }
        case .queue:
            let queue = DistributedQueue<[UInt8]>(client, at: path)
            return { timeout in
                let deadline = ContinuousClock.now + timeout
                try await queue.put(RecipeMeasurement.item, timeout: timeout)
                let remaining = deadline - ContinuousClock.now
                guard remaining > .zero else { throw LoadError("the put has used up the timeout") }
                _ = try await queue.take(timeout: remaining)
            }
        }
    }

    /// Starts each request in a task of its own when it is due, on the sessions in turn.
    ///
    /// The tasks belong to no group, because a group searches the list of its children whenever one of them ends. With
    /// thousands of waiting requests, that search takes most of the processors' time. After a cancellation, the requests
    /// end when the caller closes their sessions.
    private static func offer(_ requests: [Request], _ environment: RecipeEnvironment) async throws -> RecipeFigure {
        let empty = ArrivalTally(
            rate: environment.arrivalRate, warmUp: .seconds(min(1, environment.seconds / 3)),
            length: .seconds(environment.seconds))
        let tally = Mutex(empty)
        environment.onFirstArrival()
        let start = ContinuousClock.now
        let perform: @Sendable (Int, Duration) async -> Void = { index, due in
            let started = ContinuousClock.now - start
            // Timeouts are expected, and the user of a service sees any other error as a failure too.
            let hasSucceeded = (try? await requests[index % requests.count](environment.arrivalTimeout)) != nil
            let ended = ContinuousClock.now - start
            tally.withLock { $0.finished(due: due, started: started, ended: ended, hasSucceeded: hasSucceeded) }
        }
        // This function counts as one unfinished request until it has started all the others.
        let unfinished = Atomic(1)
        let end = OneShot<Void>()
        let finish: @Sendable () -> Void = {
            if unfinished.subtract(1, ordering: .acquiringAndReleasing).newValue == 0 { end.fire(()) }
        }
        for (index, due) in empty.schedule.enumerated() {
            if ContinuousClock.now < start + due { try await Task.sleep(until: start + due) }
            unfinished.add(1, ordering: .acquiringAndReleasing)
            Task {
                await perform(index, due)
                finish()
            }
        }
        finish()
        try await end.wait()
        return tally.withLock { $0.figure }
    }
}
