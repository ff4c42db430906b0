import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveSystem
import RecipeLayouts
import Recipes

/// A type-erased FIFO, priority or delay queue, with the operations that the tool needs.
struct ToolQueue: Sendable {
    let take: @Sendable (Duration?) async throws -> [UInt8]
    let tryTake: @Sendable () async throws -> [UInt8]?
    let receive: @Sendable (Duration?) async throws -> QueueDelivery<[UInt8]>
    let tryReceive: @Sendable () async throws -> QueueDelivery<[UInt8]>?
    let count: @Sendable () async throws -> Int
    /// Visits items in queue order, up to a limit, without loading all of them into memory.
    let forEach: @Sendable (Int, (QueueEntry) -> Void) async throws -> Void

    init(_ queue: DistributedQueue<[UInt8]>) {
        take = { try await queue.take(timeout: $0) }
        tryTake = { try await queue.tryTake() }
        receive = { try await queue.receive(timeout: $0) }
        tryReceive = { try await queue.tryReceive() }
        count = { try await queue.count() }
        forEach = { try await queue.forEach(limit: $0, $1) }
    }

    init(_ queue: PriorityQueue<[UInt8]>) {
        take = { try await queue.take(timeout: $0) }
        tryTake = { try await queue.tryTake() }
        receive = { try await queue.receive(timeout: $0) }
        tryReceive = { try await queue.tryReceive() }
        count = { try await queue.count() }
        forEach = { try await queue.forEach(limit: $0, $1) }
    }

    init(_ queue: DelayQueue<[UInt8]>) {
        take = { try await queue.take(timeout: $0) }
        tryTake = { try await queue.tryTake() }
        receive = { try await queue.receive(timeout: $0) }
        tryReceive = { try await queue.tryReceive() }
        count = { try await queue.count() }
        forEach = { try await queue.forEach(limit: $0, $1) }
    }
}

/// The kinds of queue that `--form` selects.
enum QueueForm: Equatable {
    struct Settings {
        let client: ZooKeeperClient
        let path: String
        let layout: QueueLayout?
        let limit: Int?
        let deliveries: Int?
        let identity: String
    }

    case fifo
    case priority(Int32)
    case delay(Duration)

    /// Reads the kind of queue from the options. `--priority` and `--delay` each imply the matching kind.
    init(_ arguments: Arguments) throws(UsageError) {
        let priority = try arguments.integer(QueueTool.priority, in: Int(Int32.min)...Int(Int32.max))
        let delay = try arguments.duration(QueueTool.delay)
        if priority != nil, delay != nil { throw UsageError("use --priority or --delay, not both") }
        let implied = priority != nil ? "priority" : delay != nil ? "delay" : "fifo"
        let name = arguments.text(QueueTool.form) ?? implied
        if implied != "fifo", name != implied {
            throw UsageError("--\(implied) works only with --form \(implied), not with --form \(name)")
        }
        switch name {
        case "fifo": self = .fifo
        case "priority": self = .priority(Int32(truncatingIfNeeded: priority ?? 0))
        case "delay": self = .delay(delay ?? .zero)
        default: throw UsageError("--form must be fifo, priority or delay, not \"\(name)\"")
        }
    }

    static func layout(_ arguments: Arguments) throws(UsageError) -> QueueLayout? {
        switch arguments.text(QueueTool.layout) {
        case nil: nil
        case "zookeeper": .zooKeeper
        case "curator": .curator
        case "kazoo": .kazoo
        case .some(let name): throw UsageError("--layout must be zookeeper, curator or kazoo, not \"\(name)\"")
        }
    }

    func queue(_ settings: Settings) -> ToolQueue {
        let (client, path) = (settings.client, settings.path)
        let (deliveries, identity) = (settings.deliveries, settings.identity)
        return switch self {
        case .fifo: ToolQueue(DistributedQueue(client, at: path, deliveries: deliveries, identity: identity))
        case .priority: ToolQueue(PriorityQueue(client, at: path, deliveries: deliveries, identity: identity))
        case .delay: ToolQueue(DelayQueue(client, at: path, deliveries: deliveries, identity: identity))
        }
    }

    /// Puts dead letters back; returns how many there were.
    func retry(_ settings: Settings, limit: Int?) async throws -> Int {
        let (client, path) = (settings.client, settings.path)
        return switch self {
        case .fifo:
            try await DistributedQueue<[UInt8]>(client, at: path, layout: settings.layout ?? .zooKeeper)
                .retryDeadLetters(limit: limit)
        case .priority(let priority):
            try await PriorityQueue<[UInt8]>(client, at: path, layout: settings.layout ?? .curator)
                .retryDeadLetters(priority: priority, limit: limit)
        case .delay: try await DelayQueue<[UInt8]>(client, at: path).retryDeadLetters(limit: limit)
        }
    }

    func put(_ items: [[UInt8]], _ settings: Settings, timeout: Duration?) async throws -> Int32 {
        let (client, path, limit) = (settings.client, settings.path, settings.limit)
        do {
            switch self {
            case .fifo:
                let queue = DistributedQueue<[UInt8]>(
                    client, at: path, limit: limit, layout: settings.layout ?? .zooKeeper)
                try await queue.put(contentsOf: items, timeout: timeout)
            case .priority(let priority):
                let queue = PriorityQueue<[UInt8]>(
                    client, at: path, limit: limit, layout: settings.layout ?? .curator)
                try await queue.put(contentsOf: items, priority: priority, timeout: timeout)
            case .delay(let delay):
                let queue = DelayQueue<[UInt8]>(client, at: path, limit: limit)
                for item in items { try await queue.put(item, after: delay, timeout: timeout) }
            }
        } catch let error as ZooKeeperError where error.code == .deadlineExceeded {
            throw ToolFailure("the queue at \(path) is full", status: ExitCode.notAcquired)
        }
        return ExitCode.success
    }
}

extension QueueTool {
    /// Runs the command for one item after the other.
    ///
    /// - Parameter left: the number of items still to process in this and later sessions, or `nil` for no limit.
    static func consume(
        _ queue: ToolQueue, _ client: ZooKeeperClient, _ words: [String], _ left: inout Int?,
        _ path: String, _ grace: Duration, _ context: ToolContext
    ) async throws -> Int32 {
        while left != 0 {
            let delivery = try await queue.receive(nil)
            var environment = context.environment
            ItemVariables.set("CONCLAVE_ITEM", to: delivery.item, in: &environment)
            environment["CONCLAVE_DELIVERY"] = "\(delivery.count)"
            let command = HeldCommand(
                words: words, path: path, token: delivery.token, grace: grace, client: client, isContended: false,
                input: delivery.item)
            let result = try await run(command, for: delivery, context.with(environment: environment))
            switch result {
            case .ended(status: 0):
                try await delivery.finish()
                left = left.map { $0 - 1 }
            case .ended(let status):
                context.console.errorLine("\(Tool.name) queue: \(words[0]) ended with \(status) for \(delivery.name)")
                // A command that was stopped by a signal has not failed, so put the item back without a retry delay.
                guard context.interrupts.handled == nil else {
                    try await delivery.putBack()
                    break
                }
                try await delivery.fail(pausing: RetryPauses())
            // The claim was lost, so whichever consumer gets the item next retries it. Dropping the delivery releases
            // the item.
            case .lost, .revoked: break
            }
            await delivery.waitUntilSettled()
            // A signal that was forwarded to the command also asks this process to exit.
            if let signal = context.interrupts.handled { return ExitCode.signal(signal) }
            try Task.checkCancellation()
        }
        return ExitCode.success
    }

    /// Runs the command for one item. If the command cannot be started, the item returns to the queue, and this
    /// delivery is counted only if the item may be the cause.
    private static func run(
        _ command: HeldCommand, for delivery: QueueDelivery<[UInt8]>, _ context: ToolContext
    ) async throws -> HeldCommand.Result {
        do {
            return try await command.run(context) { () async throws(CancellationError) in
                try await delivery.lost()
            }
        } catch let failure as ToolFailure where failure.startError == .argumentListTooLong {
            // The item's variables can exceed the system's limit for the environment. Unless that counts as a failed
            // delivery, the item never becomes a dead letter, and blocks the queue.
            try await delivery.giveBack()
            throw failure
        } catch {
            try await delivery.putBack()
            throw error
        }
    }
}
