import ConclaveCore
import ConclaveSystem
import Recipes

/// Says for whom one is waiting: on a terminal in a line that changes, in a log with a new line now and then.
package struct WaitingLine: Sendable {
    let console: Console
    let path: String
    /// Whose place in the queue is told.
    let session: SessionID
    let isQuiet: Bool
    /// Whether waiting is worth a line where no person looks on. It is not where waiting is all that there is to do.
    var isLogged = false

    /// Waits shorter than this are not worth a word on a terminal.
    private static let delay = Duration.milliseconds(300)
    private static let interval = Duration.seconds(1)
    /// When a log gets its first line. Each next pause is twice as long, so that a month makes eighteen lines.
    private static let firstPause = Duration.seconds(10)
    /// How long to ask who is in the way.
    private static let patience = Duration.seconds(2)

    /// Runs the body and shows the line while it takes.
    /// - Parameter contenders: who holds and who waits, in order.
    func during<R: Sendable>(
        _ body: @escaping @Sendable () async throws -> R,
        contenders: @escaping @Sendable () async throws -> [Contender]
    ) async throws -> R {
        try await during(body) { Self.text(path, try await contenders(), session: session) }
    }

    /// Runs the body and shows the line while it takes.
    /// - Parameter text: what the line says, asked for each time.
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
        // Whatever ended the line, it does not matter to anybody.
        _ = await line.result
        if isShown.value != nil { console.statusLine("") }
    }

    private static func time(since start: ContinuousClock.Instant) -> String {
        let seconds = (ContinuousClock.now - start).components.seconds
        return seconds < 60 ? "(\(seconds) s)" : "(\(DurationText.format(.seconds(seconds))))"
    }

    /// Without a server nobody can tell who is in the way.
    private static func sentence(_ path: String, _ text: @escaping @Sendable () async throws -> String) async -> String
    {
        let answer = await Patience.value(within: patience) { try? await text() } ?? nil
        return answer ?? "waiting for \(path); no server answers"
    }

    /// For whom one waits, and how many are in between.
    package static func text(_ path: String, _ queue: [Contender], session: SessionID) -> String {
        guard let holder = queue.first else { return "waiting for \(path)" }
        let name = holder.identity.isEmpty ? "session \(holder.session)" : holder.identity
        let holders = queue.count(where: \.isHolder)
        let by = holders > 1 ? "\(name) and \(holders - 1) more" : name
        let own = queue.lastIndex { $0.session == session && !$0.isHolder }
        let before = (own ?? queue.count) - max(1, holders)
        return "waiting for \(path): held by \(by)" + (before > 0 ? ", \(before) in the queue before us" : "")
    }
}

extension WaitingLine {
    /// For commands that wait until it is their turn.
    init(_ context: ToolContext, path: String, session: SessionID = .none, isQuiet: Bool) {
        self.init(console: context.console, path: path, session: session, isQuiet: isQuiet, isLogged: true)
    }
}
