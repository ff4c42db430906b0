import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Recipes
import Synchronization

/// Publishes the lines of standard input as a worker's progress reports: `./import | conclave progress report …`.
///
/// The input is read to its end even if the servers fail, because an unread pipe would block or kill the worker.
final class ProgressFeed: Sendable {
    private struct State {
        var newest = ProgressLine()
        var worker: ProgressBoard.Worker?
    }

    /// How long the last report may take once the work has ended.
    private static let limit = Duration.seconds(3)

    private let path: String
    private let name: String
    private let total: Int64?
    private let state = Mutex(State())
    /// Fires when reading stops, with `nil` at the end of the input or with the error that interrupted it.
    private let isOver = OneShot<(any Error)?>()

    init(path: String, worker: String, total: Int64?) {
        self.path = path
        name = worker
        self.total = total
    }

    func report(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let reader = Task { await read() }
        let work = Task { try await follow(arguments, context) }
        return try await withTaskCancellationHandler {
            let problem = await isOver.outcome()
            let result = await BoundedWait.value(within: Self.limit) { await work.result }
            work.cancel()
            if let problem { throw problem }
            guard let result else {
                throw ToolFailure("the last report of \(name) has reached no server", status: ExitCode.unreachable)
            }
            try result.get()
            return ExitCode.success
        } onCancel: {
            work.cancel()
            reader.cancel()
        }
    }

    /// Publishes reports until the input ends, opening a new session whenever the current one is lost.
    private func follow(_ arguments: Arguments, _ context: ToolContext) async throws {
        do {
            try await ConnectionOptions.withSessions(arguments, context, retriesAtStart: true) { client in
                try await ProgressBoard(client, at: self.path).withWorker(self.name, total: self.total) { worker in
                    self.attach(worker)
                    defer { self.attach(nil) }
                    try await self.untilOver(client)
                }
            }
        } catch  where !Task.isCancelled {
            if isOver.value == nil {
                let message = Tool.failure(error).message
                context.console.errorLine("\(Tool.name): reporting progress has stopped: \(message)")
            }
            throw error
        }
    }

    /// Waits for the end of the input. Throws if reading fails or the session ends first.
    private func untilOver(_ client: ZooKeeperClient) async throws {
        let isFinished = OneShot<Bool>()
        let ends = Task {
            _ = await isOver.outcome()
            isFinished.fire(true)
        }
        let losses = Task {
            for await state in client.states where state.isOver { isFinished.fire(false) }
        }
        defer {
            ends.cancel()
            losses.cancel()
        }
        guard await isFinished.outcome() else { throw ZooKeeperError(.sessionExpired) }
        try Task.checkCancellation()
        if case let problem?? = isOver.value { throw problem }
    }

    private func attach(_ worker: ProgressBoard.Worker?) {
        state.withLock { state in
            state.worker = worker
            if let worker { state.newest.report(to: worker) }
        }
    }

    private func read() async {
        do {
            try await StandardInput.forEachLine { line in
                guard let read = ProgressLine(ByteText.readable(line)) else { return true }
                state.withLock { state in
                    state.newest.add(read)
                    if let worker = state.worker { read.report(to: worker) }
                }
                return true
            }
            isOver.fire(nil)
        } catch {
            isOver.fire(error)
        }
    }
}

/// A parsed input line. `40 half way` means that 40 units are done, with the status text "half way". A line without a
/// number sets only the text.
package struct ProgressLine: Equatable, Sendable {
    package private(set) var done: Int64?
    package private(set) var text: String?

    package init() {}

    /// `nil` for an empty line.
    package init?(_ line: String) {
        let words = line.split(separator: " ", maxSplits: 1, omittingEmptySubsequences: true)
        guard let first = words.first else { return nil }
        done = Int64(first)
        text = done == nil ? line : words.count > 1 ? String(words[1]) : ""
    }

    /// Overwrites the fields that a later line sets, and keeps the others.
    package mutating func add(_ later: ProgressLine) {
        done = later.done ?? done
        text = later.text ?? text
    }

    package func report(to worker: ProgressBoard.Worker) { worker.report(done: done, text: text) }
}
