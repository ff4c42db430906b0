import ConclaveCore
import ConclaveSystem
import Recipes

/// Reports what a command is waiting for. A terminal gets a status line that updates in place, and a log gets an
/// occasional new line.
package struct WaitReporter: Sendable {
    let console: Console
    let path: String
    /// The session whose position in the queue is reported.
    let session: SessionID
    let isQuiet: Bool
    /// Whether to report the wait when standard error is not a terminal. This is off for commands whose normal state is
    /// waiting.
    var isLogged = false

    /// Waits shorter than this are not shown on a terminal.
    private static let delay = Duration.milliseconds(300)
    private static let interval = Duration.seconds(1)
    /// The delay before the first log line. The delay doubles after each line, so a month of waiting produces 18 lines.
    private static let firstPause = Duration.seconds(10)
    /// The timeout for asking the server about the current holder.
    private static let queryTimeout = Duration.seconds(2)

    /// Runs `body`, and reports the current holder while it runs.
    ///
    /// - Parameter contenders: Lists the holders and waiters in queue order.
    func during<R: Sendable>(
        _ body: @escaping @Sendable () async throws -> R,
        contenders: @escaping @Sendable () async throws -> [Contender]
    ) async throws -> R {
        try await during(body) { Self.text(path, try await contenders(), session: session) }
    }

    /// Runs `body`, and shows a status message while it runs.
    ///
    /// - Parameter text: Returns the message. It is called for every update.
    func during<R: Sendable>(
        _ body: @escaping @Sendable () async throws -> R, saying text: @escaping @Sendable () async throws -> String
    ) async throws -> R {
        guard !isQuiet, console.errorsAreTerminal || isLogged else { return try await body() }
        let start = ContinuousClock.now
        let isShown = OneShot<Void>()
        let line = Task {
            console.errorsAreTerminal ? try await show(text, start, isShown) : try await log(text, start)
        }
        do {
            let result = try await body()
            await finish(line, isShown)
            return result
        } catch {
            await finish(line, isShown)
            throw error
        }
    }

    private func show(
        _ text: @escaping @Sendable () async throws -> String, _ start: ContinuousClock.Instant,
        _ isShown: OneShot<Void>
    ) async throws {
        try await Task.sleep(for: Self.delay)
        while true {
            let line = await Self.sentence(path, text) + " " + Self.time(since: start)
            try Task.checkCancellation()
            isShown.fire(())
            console.statusLine(console.errorStyle.dim(line))
            try await Task.sleep(for: Self.interval)
        }
    }

    private func log(
        _ text: @escaping @Sendable () async throws -> String, _ start: ContinuousClock.Instant
    ) async throws {
        var pause = Self.firstPause
        while true {
            try await Task.sleep(for: pause, clock: .continuous)
            pause *= 2
            let line = await Self.sentence(path, text) + " " + Self.time(since: start)
            try Task.checkCancellation()
            console.errorLine("\(Tool.name): \(line)")
        }
    }

    private func finish(_ line: Task<Void, any Error>, _ isShown: OneShot<Void>) async {
        line.cancel()
        // Wait for the reporting task to stop. Its result is irrelevant.
        _ = await line.result
        if isShown.value != nil { console.statusLine("") }
    }

    private static func time(since start: ContinuousClock.Instant) -> String {
        let seconds = (ContinuousClock.now - start).components.seconds
        return seconds < 60 ? "(\(seconds) s)" : "(\(DurationText.format(.seconds(seconds))))"
    }

    /// Returns the status message, or a fallback if no server responds in time.
    private static func sentence(_ path: String, _ text: @escaping @Sendable () async throws -> String) async -> String
    {
        let answer = await BoundedWait.value(within: queryTimeout) { try? await text() } ?? nil
        return answer ?? "waiting for \(path); no server answers"
    }

    /// Describes the current holder and the number of waiters ahead of `session`.
    package static func text(_ path: String, _ queue: [Contender], session: SessionID) -> String {
        guard let holder = queue.first else { return "waiting for \(path)" }
        guard holder.isHolder else { return "waiting for \(path): in a lock delay" }
        let name = holder.identity.isEmpty ? "session \(holder.session)" : holder.identity
        let holders = queue.count(where: \.isHolder)
        let by = holders > 1 ? "\(name) and \(holders - 1) more" : name
        let own = queue.lastIndex { $0.session == session && !$0.isHolder }
        let before = (own ?? queue.count) - max(1, holders)
        return "waiting for \(path): held by \(by)" + (before > 0 ? ", \(before) in the queue before us" : "")
    }
}

extension WaitReporter {
    /// Creates a reporter that also writes to logs, for commands that wait for their turn.
    init(_ context: ToolContext, path: String, session: SessionID = .none, isQuiet: Bool) {
        self.init(console: context.console, path: path, session: session, isQuiet: isQuiet, isLogged: true)
    }
}
