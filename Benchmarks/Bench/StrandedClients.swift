import BenchmarkKit
import ConclaveClient
import ConclaveCore
import Foundation
import Synchronization

/// Clients whose own server hangs: the time from the hang until each has a write acknowledged again.
struct StrandedClients {
    enum Role: String, Sendable, CaseIterable {
        case leader
        case follower
    }

    /// The number of writers is odd, so that the median is the time of one of them.
    private static let writers = 5
    /// The most clients that are opened to find the writers. Each client chooses its server at random.
    private static let attemptLimit = 200
    /// A signal takes a moment to stop every thread, so a write that begins within this time after it may still be
    /// answered.
    private static let signalDelay = Duration.milliseconds(20)
    private static let patience = Duration.seconds(60)

    private let target: Target
    private let role: Role

    init(_ target: Target, of role: Role) {
        self.target = target
        self.role = role
    }

    func run() async throws -> Sample {
        let servers = target.group
        guard servers.members.count >= 3 else { throw LoadError("a \(role.rawValue) that hangs needs three servers") }
        let leader = try servers.leader()
        // Observers come last among the members, so the first two have a vote.
        let victim = role == .leader ? leader : leader == 0 ? 1 : 0
        var clients: [ZooKeeperClient] = []
        let outcome: Result<[Double], any Error>
        do {
            try await connect(&clients, at: victim)
            outcome = .success(try await waits(of: clients, whileStopping: victim))
        } catch {
            outcome = .failure(error)
        }
        // A leader that resumes claims for a moment that it still leads, so wait until it follows.
        for _ in 0..<300 where !servers.follows(victim) { try await Task.sleep(for: .milliseconds(100)) }
        for client in clients { await client.close() }
        try servers.untilServing()
        let waits = try outcome.get().sorted()
        return Sample(waits[waits.count / 2], details: ["slowest_ms": waits[waits.count - 1]])
    }

    /// Opens clients that know all servers, and keeps those that have chosen this one.
    private func connect(_ clients: inout [ZooKeeperClient], at index: Int) async throws {
        var options = ZooKeeperClient.Options(instruments: .silent)
        options.sessionTimeout = .seconds(20)
        for _ in 0..<Self.attemptLimit where clients.count < Self.writers {
            let client = try await ZooKeeperClient.connect(to: target.group.hosts, options: options)
            let connections = AdminWord.ask("cons", port: target.group.members[index].clientPort) ?? ""
            let session = String(UInt64(bitPattern: client.sessionID.rawValue), radix: 16)
            if connections.contains("sid=0x\(session),") {
                clients.append(client)
            } else {
                await client.close()
            }
        }
        guard clients.count == Self.writers else { throw LoadError("too few clients have chosen server \(index + 1)") }
    }

    /// Returns each client's wait in milliseconds. The server is resumed afterwards, whatever happens.
    private func waits(of clients: [ZooKeeperClient], whileStopping victim: Int) async throws -> [Double] {
        let path = "/conclave-bench-\(getpid())-own-\(role.rawValue)-\(target.repetition)"
        try await clients[0].create(path, [])
        let record = Record()
        try await withThrowingTaskGroup(of: Void.self) { group in
            for client in clients {
                group.addTask { await Self.write(to: path, with: client, record) }
            }
            defer {
                record.isStopping.store(true, ordering: .relaxed)
                target.group.signal(SIGCONT, victim)
            }
            try await Task.sleep(for: .seconds(1))
            let stoppedAt = ContinuousClock.now
            target.group.signal(SIGSTOP, victim)
            record.stoppedAt.withLock { $0 = stoppedAt }
            while record.waits.withLock({ $0.count }) < clients.count {
                if let problem = record.problem.withLock({ $0 }) { throw LoadError(problem) }
                guard ContinuousClock.now < stoppedAt + Self.patience else {
                    throw LoadError("a client of the hung server had no write acknowledged within \(Self.patience)")
                }
                try await Task.sleep(for: .milliseconds(50))
            }
        }
        return record.waits.withLock { $0 }
    }

    /// Writes until a write that began after the hang is acknowledged.
    private static func write(to path: String, with client: ZooKeeperClient, _ record: Record) async {
        while !record.isStopping.load(ordering: .relaxed) {
            let begin = ContinuousClock.now
            // A write whose outcome is unknown does not count as acknowledged.
            guard (try? await client.setData(at: path, to: [1])) != nil else {
                if client.state == .expired { return record.problem.withLock { $0 = "a session has expired" } }
                continue
            }
            guard let stoppedAt = record.stoppedAt.withLock({ $0 }), begin > stoppedAt + signalDelay else { continue }
            let wait = (ContinuousClock.now - stoppedAt) / .milliseconds(1)
            return record.waits.withLock { $0.append(wait) }
        }
    }

    private final class Record: Sendable {
        let isStopping = Atomic(false)
        let stoppedAt = Mutex<ContinuousClock.Instant?>(nil)
        let waits = Mutex<[Double]>([])
        let problem = Mutex<String?>(nil)
    }
}
