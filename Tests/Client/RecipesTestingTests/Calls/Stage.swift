import ConclaveCore
import ConclaveSystem
import Recipes
import Synchronization

/// What a row sees of a play: a client, a path of its own, and the arguments that the situation asks for.
///
/// The client under test and its peer have a stage each, with the same path and name.
final class Stage: Sendable {
    /// Longer than all the time that a play skips.
    static let patience = Duration.seconds(3_600)

    /// What ``work()`` does.
    enum Work: Sendable {
        case returns
        /// The first time it waits for ``endWork`` and throws if it is cancelled.
        case staysOnce
        /// The same, but it returns if it is cancelled.
        case staysOnceAndReturns
        case stays
        /// The first time it throws a ``BodyFailure``.
        case throwsOnce
    }

    struct State {
        var timeout = Stage.patience
        var work = Work.returns
        /// How many calls were made before this one.
        var round = 0
        var hasReadTimeout = false
        var hasReadName = false
        var entries = 0
        var wasWorkCancelled = false
        var tasks: [Task<Void, Never>] = []
        var clearances: [@Sendable () async throws -> Void] = []
    }

    let client: any SessionSource
    let path: String
    /// Whether the call is to wait for somebody else.
    let isBlocked: Bool
    /// Whether connection and session last through the play.
    let isCalm: Bool
    let state = Mutex(State())
    let endWork = OneShot<Void>()
    /// Fires when the play's faults are over.
    let recovered = OneShot<Void>()
    private let other: Stage?
    private let givenName: String

    init(_ client: any SessionSource, path: String, name: String, isBlocked: Bool, isCalm: Bool, peer: Stage?) {
        (self.client, self.path, givenName, other) = (client, path, name, peer)
        (self.isBlocked, self.isCalm) = (isBlocked, isCalm)
        if isCalm { recovered.fire(()) }
    }

    var peer: Stage { other ?? self }

    var timeout: Duration {
        state.withLock {
            $0.hasReadTimeout = true
            return $0.timeout
        }
    }

    var name: String {
        state.withLock { $0.hasReadName = true }
        return givenName
    }

    /// Another name for each call, for what counts a name only once.
    var freshName: String { name + String(repeating: "+", count: state.withLock(\.round)) }

    /// The body of every scope.
    func work() async throws {
        let (work, isFirst) = state.withLock { state in
            state.entries += 1
            return (state.work, state.entries == 1)
        }
        if work == .throwsOnce, isFirst { throw BodyFailure() }
        guard work == .stays || work != .returns && isFirst else { return }
        do {
            try await endWork.wait()
        } catch {
            state.withLock { $0.wasWorkCancelled = true }
            if work != .staysOnceAndReturns { throw error }
        }
    }

    /// Runs a call that has no end until it has done ``work()``, and then cancels it.
    func untilWorked(
        _ call: @escaping @Sendable (_ work: @escaping @Sendable () async throws -> Void) async throws -> Void
    ) async throws {
        let done = OneShot<Void>()
        try await run {
            try await call {
                try await self.work()
                done.fire(())
            }
        } until: {
            try await done.wait()
        }
    }

    /// Runs a call with a graceful end until it has done ``work()``.
    func gracefully(
        _ call: (
            _ end: @escaping @Sendable () async throws -> Void, _ work: @escaping @Sendable () async throws -> Void
        ) async throws -> Void
    ) async throws {
        let done = OneShot<Void>()
        try await call({ try await done.wait() }) {
            try await self.work()
            done.fire(())
        }
        try Task.checkCancellation()
        try check(done.value != nil)
    }

    /// Runs a call that has no end until something else has returned, and then cancels it.
    func run(
        _ call: @escaping @Sendable () async throws -> Void, until end: @escaping @Sendable () async throws -> Void
    ) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                try await call()
                try Task.checkCancellation()
                throw WrongResult(description: "a call without an end has returned")
            }
            group.addTask { try await end() }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    /// Runs something beside the play, until that ends.
    @discardableResult
    func start(_ call: @escaping @Sendable () async throws -> Void) -> Running {
        let running = Running(call)
        state.withLock { $0.tasks.append(running.task) }
        return running
    }

    /// Starts a call and returns when it is in its ``work()``, where it stays until the way is to be free. Only the
    /// first occupation of a stage counts.
    func occupy(_ call: @escaping Arrangement) async throws {
        guard state.withLock({ exchange(&$0.work, with: .stays) }) != .stays else { return }
        let running = start { try await call(self) }
        try await eventually { running.result != nil || state.withLock(\.entries) > 0 }
        try running.result?.get()
        whenFreed {
            running.task.cancel()
            await running.task.value
        }
    }

    func whenFreed(_ clear: @escaping @Sendable () async throws -> Void) {
        state.withLock { $0.clearances.append(clear) }
    }
}

/// A call in a task of its own, which a play can leave behind if it hangs.
struct Running: Sendable {
    let task: Task<Void, Never>
    private let end = OneShot<Result<Void, any Error>>()

    init(_ call: @escaping @Sendable () async throws -> Void) {
        task = Task { [end] in
            do {
                end.fire(.success(try await call()))
            } catch {
                end.fire(.failure(error))
            }
        }
    }

    var result: Result<Void, any Error>? { end.value }
}
