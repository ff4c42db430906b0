import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import Recipes

/// A call of `Once.run`.
struct OnceCall: Sendable {
    let path: String
    /// One fencing token for each time that the body began.
    var tokens: [Zxid] = []
    /// Whether the body ran to its end without failing or being cancelled.
    var isFinished = false
    /// The call's result, and the last zxid that the ensemble had committed by then, which no process knows.
    var hasDone: Bool?
    var committed = Zxid.zero
}

/// Replicas that go through the same pieces of work. Bodies fail, and some return when they are cancelled.
struct OnceWorkload: Sendable {
    let play: SessionWorkload
    let place: Scenario.Place

    private var program: Program { play.program }

    func run() async {
        let passed = Set(program.journal.onceCalls.filter { $0.hasDone != nil }.map(\.path))
        guard let path = place.pieces.first(where: { !passed.contains($0) }) else { return }
        await play.dismiss(at: Once.runnersPath(path))
        let number = program.journal.onceCalls.count
        program.journal.onceCalls.append(OnceCall(path: path))
        _ = await play.withRandomInterruption { timeout in
            do {
                let hasDone = try await Once(play.sessions, at: path).run(timeout: timeout) {
                    try await work($0, number)
                }
                program.journal.onceCalls[number].hasDone = hasDone
                program.journal.onceCalls[number].committed = program.lastCommitted
            } catch is InjectedFailure {
                // The body has failed, so the next runner tries.
            }
        }
    }

    private func work(_ grant: LockGrant, _ number: Int) async throws {
        program.journal.onceCalls[number].tokens.append(grant.token.zxid)
        await program.pause(program.chance { 1 + $0.below(play.scenario.holdMilliseconds) })
        if program.chance({ $0.chance(perMille: 300) }) { throw InjectedFailure() }
        program.journal.onceCalls[number].isFinished = !Task.isCancelled
    }
}
