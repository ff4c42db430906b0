import Recipes
import Synchronization

/// Every call that takes a body which runs alone.
enum Scope: CaseIterable {
    case lock, triedLock, read, write, upgradable, triedRead, triedWrite, multiLock, triedMultiLock, lease, triedLease,
        term, terms, singleton, slot, membership, once, schedule, command, delivery, urgentDelivery, dueDelivery,
        barrier, worker, registration, revision, client

    /// What cancels its body.
    enum End { case lostSession, closedClient, caller }

    var end: End {
        switch self {
        case .barrier, .worker: .closedClient
        case .registration, .revision, .client: .caller
        default: .lostSession
        }
    }

    /// Gives the body something to do.
    func arrange(_ client: ZooKeeperClient) async throws {
        switch self {
        case .command: try await CommandChannel(client, at: path).publish("go")
        case .delivery: try await DistributedQueue<Int>(client, at: path).put(1)
        case .urgentDelivery: try await PriorityQueue<Int>(client, at: path).put(1, priority: 1)
        case .dueDelivery: try await DelayQueue<Int>(client, at: path).put(1, after: .zero)
        case .revision: try await SharedConfiguration<Int>(client, at: path).publish(1)
        default: break
        }
    }
}

let path = "/scope"
let instance = ServiceInstance<String>(service: "shop", id: "a", address: "a")
var often: Timetable { get throws { try Timetable(every: .milliseconds(50)) } }

/// Throws when the task is cancelled.
@Sendable func never() async throws {
    let (stream, continuation) = AsyncStream<Void>.makeStream()
    for await _ in stream {}
    continuation.finish()
    throw CancellationError()
}

/// Where a body tells that it has begun, and stays until it is cancelled.
final class Stage: Sendable {
    /// The connect string of the test's server.
    let servers: String
    private let entries = AsyncStream<Void>.makeStream()
    private let cancellations = AsyncStream<Void>.makeStream()

    init(servers: String) { self.servers = servers }

    /// - Returns: 1.
    func stay() async -> Int {
        entries.continuation.yield()
        if (try? await never()) == nil { cancellations.continuation.yield() }
        return 1
    }

    func isEntered() async -> Bool { await entries.stream.contains { true } }
    func isCancelled() async -> Bool { await cancellations.stream.contains { true } }
}
