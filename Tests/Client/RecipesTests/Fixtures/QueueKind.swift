import ConclaveClient

@testable import Recipes

/// The three kinds of queue, with items that are due at once and have one priority.
enum QueueKind: CaseIterable {
    case fifo, priority, delay

    func put(_ items: [String], at path: String, with client: ZooKeeperClient) async throws {
        switch self {
        case .fifo: try await DistributedQueue<String>(client, at: path).put(contentsOf: items)
        case .priority: try await PriorityQueue<String>(client, at: path).put(contentsOf: items, priority: 1)
        case .delay: try await DelayQueue<String>(client, at: path).put(contentsOf: items, after: .zero)
        }
    }

    func receive(at path: String, with client: ZooKeeperClient, timeout: Duration? = nil) async throws -> QueueDelivery<
        String
    > {
        switch self {
        case .fifo: try await DistributedQueue<String>(client, at: path).receive(timeout: timeout)
        case .priority: try await PriorityQueue<String>(client, at: path).receive(timeout: timeout)
        case .delay: try await DelayQueue<String>(client, at: path).receive(timeout: timeout)
        }
    }

    func consume(
        at path: String, with client: ZooKeeperClient, pauses: RetryPauses = .init(),
        _ body: @escaping @Sendable (QueueDelivery<String>) async throws -> Void
    ) async throws {
        switch self {
        case .fifo: try await DistributedQueue<String>(client, at: path).consume(pauses: pauses, body)
        case .priority: try await PriorityQueue<String>(client, at: path).consume(pauses: pauses, body)
        case .delay: try await DelayQueue<String>(client, at: path).consume(pauses: pauses, body)
        }
    }
}

extension ZooKeeperClient {
    /// Stamps a queue, so that a consumer's first transaction is its take or claim.
    func stampQueue(at path: String) async throws {
        _ = try await QueueStamp(creating: DistributedQueue<String>(self, at: path).core)
    }
}
