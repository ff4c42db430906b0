import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import Recipes

/// One client's part of a ``ServiceLoad``. Its requests are the same with and without the disturbance.
///
/// Like ``ClientProcess``, this class is used only by the thread that runs the simulation.
final class LoadProgram: @unchecked Sendable {
    private static let path = "/load"
    private static let leases = 2
    /// The number of extra requests that a burst brings to each handler.
    private static let burstCount = 300

    let process = ClientProcess()
    let runtime: SimulatedRuntime
    /// When each request arrived, and whether it has succeeded.
    private(set) var requests: [(milliseconds: Int64, hasSucceeded: Bool)] = []
    private let load: ServiceLoad
    private let isBatchJob: Bool
    private let throttle: SelfSustainingThrottle?
    private var random: SeededRandom
    private var hasDisturbed = false
    private var main: Task<Void, Never>?

    init(_ load: ServiceLoad, number: Int) {
        (self.load, isBatchJob) = (load, number == 0)
        runtime = SimulatedRuntime(process, continuing: WireWitness(), planted: nil)
        throttle = load.hasPlantedThrottle ? SelfSustainingThrottle(on: runtime) : nil
        random = SeededRandom(seed: load.seed &* 31 &+ UInt64(number))
    }

    func begin() {
        main = Task(executorPreference: process) { [self] in
            var options = ZooKeeperClient.Options()
            (options.sessionTimeout, options.connectTimeout) = (RecoveryTrial.sessionTimeout, .seconds(10))
            do {
                let client = try await ZooKeeperClient.connect(to: "s1,s2,s3", options: options, on: runtime)
                try await sleep(ServiceLoad.beginMilliseconds - milliseconds)
                if isBatchJob { try await runBatches(client) } else { try await handleRequests(client) }
            } catch { fail(error) }
        }
    }

    func end() {
        process.die {
            main?.cancel()
            runtime.abandon()
        }
    }

    private var milliseconds: Int64 { process.world.time / 1_000_000 }

    private func sleep(_ milliseconds: Int64) async throws { try await runtime.sleep(for: .milliseconds(milliseconds)) }

    private func fail(_ error: any Error) {
        if !process.isDead { process.tell { $0.fail("a call fails only by its timeout", "\(error)") } }
    }

    /// Returns `true` once, when the load has this disturbance and its time has come.
    private func begins(_ disturbance: ServiceLoad.Disturbance) -> Bool {
        load.disturbance == disturbance && milliseconds >= ServiceLoad.disturbedMilliseconds.lowerBound
            && !exchange(&hasDisturbed, with: true)
    }

    // MARK: The batch job

    private func runBatches(_ client: ZooKeeperClient) async throws {
        while !process.isDead {
            switch load.recipe {
            case .lock: try await DistributedLock(client, at: Self.path).withLock { _ in try await work() }
            case .readWrite: try await ReadWriteLock(client, at: Self.path).withWriteLock { _ in try await work() }
            case .semaphore: try await semaphore(client).withLease(permits: Self.leases) { _ in try await work() }
            case .queue:
                // One call returns only the items that the client has read ahead.
                var left = try await queue(client).count()
                while left > 0 { left -= try await queue(client).take(upTo: left).count }
                try await work()
            }
        }
    }

    private func work() async throws {
        guard !begins(.longHold) else {
            return try await sleep(ServiceLoad.disturbedMilliseconds.upperBound - milliseconds)
        }
        if let slow = load.slowTurnMilliseconds { return try await sleep(slow - milliseconds % slow) }
        try await sleep(random.between(load.turnMilliseconds / 2...load.turnMilliseconds))
    }

    // MARK: The handlers

    private func handleRequests(_ client: ZooKeeperClient) async throws {
        try await withThrowingDiscardingTaskGroup { group in
            var due = ServiceLoad.beginMilliseconds
            while !process.isDead {
                due += random.between(0...2 * load.gapMilliseconds)
                try await sleep(due - milliseconds)
                let timeout = random.chance(perMille: 100) ? load.longTimeoutMilliseconds : load.timeoutMilliseconds
                let body = random.between(0...3)
                if random.chance(perMille: load.hastyPerMille) {
                    group.addTask { [self] in
                        _ = await request(client, .milliseconds(load.timeoutMilliseconds / 10), bodyMilliseconds: body)
                    }
                }
                for _ in 0...(begins(.burst) ? Self.burstCount : 0) {
                    let index = load.canSucceed(arrivingAt: due) ? requests.count : nil
                    if index != nil { requests.append((due, false)) }
                    group.addTask { [self] in
                        let hasSucceeded = await request(client, .milliseconds(timeout), bodyMilliseconds: body)
                        if let index { requests[index].hasSucceeded = hasSucceeded }
                    }
                }
            }
        }
    }

    private func request(_ client: ZooKeeperClient, _ timeout: Duration, bodyMilliseconds: Int64) async -> Bool {
        func call(within timeout: Duration) async -> Bool {
            func body(_: LockGrant) async throws { try await sleep(bodyMilliseconds) }
            do {
                switch load.recipe {
                case .lock: try await DistributedLock(client, at: Self.path).withLock(timeout: timeout, body)
                case .readWrite: try await ReadWriteLock(client, at: Self.path).withReadLock(timeout: timeout, body)
                case .semaphore: try await semaphore(client).withLease(timeout: timeout, body)
                case .queue: try await queue(client).put("job", timeout: timeout)
                }
                return true
            } catch {
                // A put whose reply is missing at its timeout reports an unknown outcome.
                let code = (error as? ZooKeeperError)?.code
                if code != .deadlineExceeded, code != .operationTimeout { fail(error) }
                return false
            }
        }
        guard let throttle else { return await call(within: timeout) }
        return await throttle.run(timeout: timeout, call)
    }

    private func semaphore(_ client: ZooKeeperClient) -> DistributedSemaphore {
        DistributedSemaphore(client, at: Self.path, limit: Self.leases)
    }

    /// The queue has room for the requests of one and a half of the batch job's longest turns.
    private func queue(_ client: ZooKeeperClient) -> DistributedQueue<String> {
        let perTurn = load.turnMilliseconds * (1_000 + load.hastyPerMille) / 1_000 / load.gapMilliseconds
        let limit = load.handlers * Int(3 * perTurn / 2 + 2)
        return DistributedQueue(client, at: Self.path, limit: limit)
    }
}
