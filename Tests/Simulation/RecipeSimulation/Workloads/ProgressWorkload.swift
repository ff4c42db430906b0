import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import Recipes

/// What a worker on a progress board has really done.
struct BoardWork: Sendable {
    let path: String
    let name: String
    let session: SessionID
    var done: Int64 = 0
    var state = ProgressBoard.Report.State.running
}

/// What a console has shown.
struct BoardView: Sendable {
    let path: String
    let follower: SessionID
    let workers: [ProgressBoard.Entry]
}

/// Workers that report, finish and fail, and a console on every client.
struct ProgressWorkload: Sendable {
    let play: SessionWorkload
    let place: Scenario.Place

    private struct Failure: Error {}

    private var program: Program { play.program }
    private var board: ProgressBoard {
        ProgressBoard(play.sessions, at: place.path, interval: .milliseconds(100), keepingFinished: 1_000)
    }

    /// Occasionally runs a worker under a unique name. There are few workers, because every console shows all of them
    /// at every change.
    func work() async {
        guard program.journal.work.count < 6, program.chance({ $0.chance(perMille: 300) }) else { return }
        let name = "w\(program.runtime.random())"
        let total = program.chance { $0.between(1...8) }
        let hasFinished: Void? = await play.withRandomInterruption { timeout in
            try await board.withWorker(name, total: total, timeout: timeout) { worker in
                let number = program.journal.work.count
                program.journal.work.append(.init(path: place.path, name: name, session: program.journal.session))
                for _ in 0..<total {
                    await program.pause(program.chance { 1 + $0.below(play.scenario.holdMilliseconds) })
                    program.journal.work[number].done += 1
                    worker.advance()
                }
                let fails = Task.isCancelled || program.chance { $0.chance(perMille: 200) }
                program.journal.work[number].state = fails ? .failed : .finished
                if fails { throw Failure() }
            }
        }
        // A client that is being closed cuts its workers short, even at their last moment.
        if hasFinished == nil, let number = program.journal.work.firstIndex(where: { $0.name == name }) {
            program.journal.work[number].state = .failed
        }
    }

    func show() async throws {
        for try await summary in board.summaries {
            program.journal.views.append(
                .init(path: place.path, follower: program.journal.follower, workers: summary.workers))
        }
    }
}
