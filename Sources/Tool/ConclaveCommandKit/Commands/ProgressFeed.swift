import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Recipes
import Synchronization

/// The standard input as the reports of a worker: `./import | conclave progress report …`.
///
/// It is read to its end whatever becomes of the servers: a pipe that nobody reads would stop or end the work itself.
final class ProgressFeed: Sendable {
    private struct State {
        var newest = ProgressLine()
        var worker: ProgressWorker?
    }

    /// How long the last report may take once the work has ended.
    private static let limit = Duration.seconds(3)

    private let path: String
    private let name: String
    private let total: Int64?
    private let state = Mutex(State())
    /// With the reason if the input has not come to its end.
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
            let result = await Patience.value(within: Self.limit) { await work.result }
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

    /// Reports with one session after the other.
    private func follow(_ arguments: Arguments, _ context: ToolContext) async throws {
        do {
            try await ConnectionOptions.withSessions(arguments, context, isPatient: true) { client in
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

    /// Returns when the input has ended; throws when it has failed, or the session is over before.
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

    private func attach(_ worker: ProgressWorker?) {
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

/// What a line says: `40 half way`: forty units are done. A line without a number is only shown.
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

    /// Adds what a later line says.
    package mutating func add(_ later: ProgressLine) {
        done = later.done ?? done
        text = later.text ?? text
    }

    package func report(to worker: ProgressWorker) { worker.report(done: done, text: text) }
}
