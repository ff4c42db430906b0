import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveSystem
import RecipeLayouts
import Recipes
import Synchronization

/// A queue of any form, whose form can be corrected by the items that are claimed from it.
final class ToolQueue: Sendable {
    private let settings: QueueForm.Settings
    private let followsItems: Bool
    private let current: Mutex<(form: QueueForm, queue: SharedQueue<[UInt8]>)>

    /// - Parameter followsItems: whether to change the form if a claimed item shows that it is wrong, as it may be for
    ///   a queue that was empty. That item is then put back, because it may not be due or the most urgent.
    init(_ form: QueueForm, _ settings: QueueForm.Settings, followsItems: Bool) {
        (self.settings, self.followsItems) = (settings, followsItems)
        current = Mutex((form, form.queue(settings)))
    }

    var shared: SharedQueue<[UInt8]> { current.withLock { $0.queue } }

    func receive(_ timeout: Duration?) async throws -> QueueDelivery<[UInt8]> {
        while true {
            let (used, queue) = current.withLock { $0 }
            let delivery = try await queue.receive(timeout: timeout)
            if try await accepts(delivery, claimedAs: used) { return delivery }
        }
    }

    func tryReceive() async throws -> QueueDelivery<[UInt8]>? {
        while true {
            let (used, queue) = current.withLock { $0 }
            guard let delivery = try await queue.tryReceive() else { return nil }
            if try await accepts(delivery, claimedAs: used) { return delivery }
        }
    }

    private func accepts(_ delivery: QueueDelivery<[UInt8]>, claimedAs used: QueueForm) async throws -> Bool {
        let found = QueueForm.of(items: [delivery.name]).form
        guard followsItems, found.strictness > used.strictness else { return true }
        let queue = found.queue(settings)
        current.withLock { if found.strictness > $0.form.strictness { $0 = (found, queue) } }
        try await delivery.putBack()
        return false
    }
}

/// The kinds of queue that `--form` selects.
enum QueueForm: Equatable {
    struct Settings {
        let client: ZooKeeperClient
        var path: String
        var layout: QueueLayout?
        let limit: Int?
        let deliveries: Int?
        let identity: String
    }

    case fifo
    case priority(Int32)
    case delay(Duration)

    /// Reads the kind of queue from the options, or returns `nil` if they name none. `--priority` and `--delay` each
    /// imply the matching kind.
    init?(_ arguments: Arguments) throws(UsageError) {
        guard [QueueTool.form, QueueTool.priority, QueueTool.delay].contains(where: arguments.has) else { return nil }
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

    /// Returns the form that the names of a queue's items state, and their layout if they all have the same.
    static func of(items names: [String]) -> (form: QueueForm, layout: QueueLayout?) {
        let items = names.map { ArraySlice($0.utf8) }.compactMap { name in
            ItemRank(name).map { (rank: $0, layout: ItemLayout(of: name)) }
        }
        let layouts = Set(items.map(\.layout))
        let layout: QueueLayout? = layouts == [.kazoo] ? .kazoo : layouts == [.curator] ? .curator : nil
        if items.contains(where: { $0.rank.due != nil }) { return (.delay(.zero), layout) }
        // kazoo gives a priority even to the items of a FIFO queue.
        let hasPriorities = items.contains {
            $0.rank.priority != nil && ($0.layout != .kazoo || $0.rank.priority != ItemLayout.kazooPriority)
        }
        return (hasPriorities ? .priority(layout == .kazoo ? ItemLayout.kazooPriority : 0) : .fifo, layout)
    }

    /// Returns the form for an action, and sets the layout. What the options leave open is taken from the queue's
    /// items.
    static func resolving(_ chosen: QueueForm?, _ settings: inout Settings, for action: String) async throws
        -> QueueForm
    {
        let needsLayout = ["put", "retry"].contains(action) && settings.layout == nil && chosen?.isDelayed != true
        guard needsLayout || chosen == nil && !["size", "remove"].contains(action) else { return chosen ?? .fifo }
        let (client, path) = (settings.client, settings.path)
        var names: [String] = []
        do {
            // A script may put one item at a time, so a put never downloads a long queue.
            names = try await client.ask { client throws(ZooKeeperError) in
                try await QueueOperator(client, at: path).sampleNames(longestListing: action == "put" ? 1_000 : .max)
            }
        } catch {
            // A producer need not be allowed to read the queue.
            guard error.code == .noAuth else { throw error }
        }
        let found = of(items: names)
        // The form of another library's items says nothing about the layout that an option names.
        let form = chosen ?? ([nil, found.layout].contains(settings.layout) ? found.form : .fifo)
        settings.layout = settings.layout ?? found.layout
        return form
    }

    var isDelayed: Bool { strictness == 2 }

    var ordering: QueueOrdering {
        switch self {
        case .fifo: .arrival
        case .priority: .priority
        case .delay: .due
        }
    }

    /// Orders the forms, so that a consumer of a later form treats the items of an earlier one correctly.
    fileprivate var strictness: Int {
        switch self {
        case .fifo: 0
        case .priority: 1
        case .delay: 2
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

    func queue(_ settings: Settings) -> SharedQueue<[UInt8]> {
        let (client, path) = (settings.client, settings.path)
        let (deliveries, identity) = (settings.deliveries, settings.identity)
        return switch self {
        case .fifo: DistributedQueue(client, at: path, deliveries: deliveries, identity: identity)
        case .priority: PriorityQueue(client, at: path, deliveries: deliveries, identity: identity)
        case .delay: DelayQueue(client, at: path, deliveries: deliveries, identity: identity)
        }
    }

    /// Where a retried dead letter goes, unless it keeps its original place.
    var place: ItemPlace {
        switch self {
        case .fifo: .atTheEnd
        case .priority(let priority): .priority(priority)
        case .delay: .due(milliseconds: SystemClock.wallTime().milliseconds)
        }
    }

    func queueOperator(_ settings: Settings) -> QueueOperator {
        let layout = isDelayed ? .curator : settings.layout ?? (self == .fifo ? .zooKeeper : .curator)
        return QueueOperator(settings.client, at: settings.path, layout: layout)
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
                try await queue.put(contentsOf: items, after: delay, timeout: timeout)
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
            if case .ended(status: 0) = result { left = left.map { $0 - 1 } }
            do {
                try await record(result, of: words[0], for: delivery, context)
            } catch {
                // An operator may have removed the item. Otherwise it is redelivered, and the other items need not
                // wait.
                guard error.code == .holdLost else { throw error }
                context.console.errorLine("\(Tool.name) queue: \(delivery.name): \(error.message)")
            }
            await delivery.waitUntilSettled()
            // A signal that was forwarded to the command also asks this process to exit.
            if let signal = context.interrupts.handled { return ExitCode.signal(signal) }
            try Task.checkCancellation()
        }
        return ExitCode.success
    }

    private static func record(
        _ result: HeldCommand.Result, of program: String, for delivery: QueueDelivery<[UInt8]>, _ context: ToolContext
    ) async throws(ZooKeeperError) {
        switch result {
        case .ended(status: 0): try await delivery.finish()
        case .ended(let status):
            let failure = "\(program) ended with \(status)"
            context.console.errorLine("\(Tool.name) queue: \(failure) for \(delivery.name)")
            // A command that was stopped by a signal has not failed, so put the item back without a retry delay.
            guard context.interrupts.handled == nil else { return try await delivery.putBack() }
            try await delivery.fail(pausing: RetryPauses(), because: failure)
        // The claim was lost, so whichever consumer gets the item next retries it. Dropping the delivery releases the
        // item.
        case .lost, .revoked: break
        }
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
