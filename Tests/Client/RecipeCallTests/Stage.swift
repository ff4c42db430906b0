import ConclaveCore
import ConclaveSystem
import Recipes
import Synchronization
import TestLanes
import Testing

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
        case stays
        /// The first time it waits for ``endWork`` in this way. With `keepsRunning`, no later run finishes.
        case unruly(Habit)
        /// The first time it throws this error.
        case throwsOnce(any Error)
    }

    /// How ordinary Swift reacts to a cancellation.
    enum Habit: Sendable {
        /// It returns, as a loop over a stream does.
        case returns
        /// It goes on, as a loop with `try?` does.
        case ignores
        /// It throws an error that is no cancellation, as a database driver may.
        case throwsAnother
        /// It awaits an unstructured task, which the cancellation does not reach.
        case worksInTask

        var outlastsCancellation: Bool { self == .ignores || self == .worksInTask }
    }

    struct State {
        var timeout = Stage.patience
        var work = Work.returns
        /// Whether ``untilWorked(_:)`` leaves its call running.
        var keepsRunning = false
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
        try await withTaskCancellationHandler {
            switch work {
            case .returns: break
            case .staysOnce: if isFirst { try await endWork.wait() }
            case .stays: try await endWork.wait()
            case .throwsOnce(let error): if isFirst { throw error }
            case .unruly(let habit) where isFirst: try await stay(habit)
            case .unruly: if state.withLock(\.keepsRunning) { try await OneShot<Void>().wait() }
            }
        } onCancel: {
            state.withLock { $0.wasWorkCancelled = true }
        }
    }

    private func stay(_ habit: Habit) async throws {
        switch habit {
        case .returns: try? await endWork.wait()
        case .ignores: await endWork.outcome()
        case .throwsAnother: do { try await endWork.wait() } catch { throw BodyFailure() }
        case .worksInTask: try await startTask { [endWork] in try await endWork.wait() }.value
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
                if !self.state.withLock(\.keepsRunning) { done.fire(()) }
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
            if !Task.isCancelled { done.fire(()) }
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
        if case .stays = state.withLock({ exchange(&$0.work, with: .stays) }) { return }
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
        task = startTask { [end] in
            do {
                end.fire(.success(try await call()))
            } catch {
                end.fire(.failure(error))
            }
        }
    }

    var result: Result<Void, any Error>? { end.value }
}
