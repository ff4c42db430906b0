import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import Recipes

/// Readers and writers that change their mode, both in a scope and through a handle.
///
/// Each holder is recorded as a reader from its grant to its end, and also as a writer for as long as it is one. The
/// judges therefore allow no other writer between its modes.
struct ModeWorkload: Sendable {
    let play: SessionWorkload
    let place: Scenario.Place

    private var program: Program { play.program }
    private var lock: ReadWriteLock { ReadWriteLock(play.sessions, at: place.path) }

    private enum Start: CaseIterable { case reader, writer, upgradable }

    /// The grant that a holder consults. Like ``ClientProcess``, this class is used only by the simulation's thread.
    private final class ValidInterval: @unchecked Sendable {
        var grant: LockGrant
        var isOver = false

        init(_ grant: LockGrant) { self.grant = grant }
    }

    func run() async {
        let start = program.chance { Start.allCases[$0.index(below: Start.allCases.count)] }
        let isScope = program.chance { $0.chance(perMille: 600) }
        _ = await play.withRandomInterruption { timeout in
            isScope ? try await scope(start, timeout) : try await handle(start, timeout)
        }
    }

    private func scope(_ start: Start, _ timeout: Duration?) async throws {
        let body: @Sendable (LockGrant) async throws -> Void = {
            try await work(start, ValidInterval($0), isScope: true)
        }
        switch start {
        case .reader: try await lock.withReadLock(timeout: timeout, body)
        case .writer: try await lock.withWriteLock(timeout: timeout, body)
        case .upgradable: try await lock.withUpgradableReadLock(timeout: timeout, body)
        }
    }

    private func handle(_ start: Start, _ timeout: Duration?) async throws {
        let grant =
            switch start {
            case .reader: try await lock.acquireRead(timeout: timeout)
            case .writer: try await lock.acquireWrite(timeout: timeout)
            case .upgradable: try await lock.acquireUpgradableRead(timeout: timeout)
            }
        let reading = ValidInterval(grant)
        _ = await play.judged { try await work(start, reading, isScope: false) }
        await reading.grant.release()
    }

    private func work(_ start: Start, _ reading: ValidInterval, isScope: Bool) async throws {
        let grant = reading.grant
        note(reading, isShared: true)
        defer { reading.isOver = true }
        var writes = start == .writer
        if !writes { await pause() }
        if start == .upgradable, program.chance({ $0.chance(perMille: 600) }) {
            try await lock.upgrade(grant)
            program.journal.count("upgrades")
            writes = true
        }
        if writes {
            let writing = ValidInterval(grant)
            note(writing, isShared: false)
            await pause()
            writing.isOver = true
        }
        guard start != .reader, program.chance({ $0.chance(perMille: 700) }) else { return }
        try await downgrade(reading, isScope: isScope)
        await pause()
    }

    /// A scope goes on with the grant that it was given, and drops what `downgrade` returns.
    private func downgrade(_ reading: ValidInterval, isScope: Bool) async throws {
        let reader = try await lock.downgrade(reading.grant)
        program.journal.count(isScope ? "downgrades in scopes" : "downgrades by handle")
        if !isScope { reading.grant = reader }
        if isScope, program.planted == .downgradeEndsScope { await reader.release() }
    }

    private func pause() async { await program.pause(program.chance { 1 + $0.below(play.scenario.holdMilliseconds) }) }

    private func note(_ belief: ValidInterval, isShared: Bool) {
        var holding = Holding(
            path: place.path, nodes: belief.grant.paths, token: belief.grant.token.zxid, isShared: isShared,
            resources: [place.path])
        holding.isMode = true
        _ = program.granted(holding, by: belief.grant.session) {
            belief.isOver ? .released : belief.grant.loss.map { .lost($0) }
        }
    }
}
