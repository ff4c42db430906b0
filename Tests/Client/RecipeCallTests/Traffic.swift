import ConclaveClient
import ConclaveCore
import Synchronization

/// Counts the requests of a client, keeps its recipes' warnings, and can drop the answers from its next write on.
final class Traffic: ClientInstruments {
    private struct State {
        var begun = 0
        var ended = 0
        var awaitsWrite = false
        var hasUnansweredWrite = false
        var warnings: [RecipeEvent] = []
    }

    private let line: Line
    private let state = Mutex(State())

    init(on line: Line) { self.line = line }

    var begun: Int { state.withLock(\.begun) }
    var isIdle: Bool { state.withLock { $0.begun == $0.ended } }
    var awaitsWrite: Bool { state.withLock(\.awaitsWrite) }
    /// Whether a write was sent and has ended without a reply.
    var hasUnansweredWrite: Bool { state.withLock(\.hasUnansweredWrite) }
    var warnings: [String] { state.withLock(\.warnings).map(\.description) }
    var overruns: [RecipeEvent] { state.withLock(\.warnings).filter { $0.kind == .overran } }

    func happened(_ event: RecipeEvent) {
        if event.level >= .warning { state.withLock { $0.warnings.append(event) } }
    }

    func dropAnswersAtNextWrite() { state.withLock { $0.awaitsWrite = true } }

    func began(_ call: ClientCall) -> (@Sendable (ZooKeeperError?) -> Void)? {
        let writes = ["create", "delete", "setData", "transaction"].contains { call.name.hasPrefix($0) }
        if writes, awaitsWrite { line.dropAnswers() }
        state.withLock {
            $0.begun += 1
            if writes { $0.awaitsWrite = false }
        }
        return { [self] error in
            state.withLock {
                $0.ended += 1
                if error?.mayHaveWritten == true { $0.hasUnansweredWrite = true }
            }
        }
    }
}
