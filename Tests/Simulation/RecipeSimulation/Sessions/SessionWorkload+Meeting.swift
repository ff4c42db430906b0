import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import Recipes

/// The workloads in which clients wait for each other: barriers, gates and latches.
extension SessionWorkload {
    // MARK: Barriers

    func meet(_ place: Scenario.Place) async {
        let path = place.parents[min(place.parents.count - 1, Int(program.trueMilliseconds / 250))]
        await program.withHelperAtEnd({ await accompany(place) { await enter(place, at: path, isPatient: true) } }) {
            await enter(place, at: path, isPatient: false)
        }
    }

    private func enter(_ place: Scenario.Place, at path: String, isPatient: Bool) async {
        let barrier = DoubleBarrier(sessions, at: path, count: place.meeting, breaks: breaks(place))
        guard let member = await arrive(at: path, isPatient: isPatient, { try await barrier.enter(timeout: $0) }) else {
            return
        }
        // The client may have learned of the opening from an event that carries no zxid, so read once to get the
        // current zxid.
        let hasSeen = (try? await client.exists(path)) != nil
        let number = program.journal.passages.count
        program.journal.passages.append(
            .init(path: path, node: member.path, identity: "", enteredAt: hasSeen ? program.lastAnswer : nil))
        if scenario.failsPerMille > 0, program.chance({ $0.chance(perMille: scenario.failsPerMille) }) {
            program.journal.count("members that failed")
            return member.withdraw()
        }
        // A latecomer that works for a while can outlast its round, and meets the next one when it leaves.
        if let work = program.chance({ $0.chance(perMille: 300) ? $0.between(1...100) : nil }) {
            _ = await judged { try await program.runtime.sleep(for: .milliseconds(work)) }
        }
        if program.planted == .leavesAtOnce {
            member.withdraw()
        } else {
            guard await judged({ try await member.leave() }) != nil else { return }
        }
        program.journal.passages[number].leftAt = program.lastAnswer
    }

    func pass(_ place: Scenario.Place) async {
        await program.withHelperAtEnd({ await accompany(place) { await pass(place, isPatient: true) } }) {
            await pass(place, isPatient: false)
        }
    }

    private func pass(_ place: Scenario.Place, isPatient: Bool) async {
        let identity = "\(program.runtime.random())"
        let barrier = CountBarrier(
            sessions, at: place.path, count: place.meeting, breaks: breaks(place), identity: identity)
        let round = await arrive(at: place.path, as: identity, isPatient: isPatient) {
            try await barrier.pass(timeout: $0)
        }
        guard let round else { return }
        program.journal.passages.append(
            .init(path: place.path, identity: identity, enteredAt: program.lastAnswer, round: round))
    }

    private func breaks(_ place: Scenario.Place) -> Bool { place.breaks && program.planted != .missesDepartures }

    /// Waits at a barrier, and records in the journal if the barrier breaks.
    private func arrive<Value: Sendable>(
        at path: String, as identity: String = "", isPatient: Bool,
        _ wait: @escaping @Sendable (Duration?) async throws -> Value
    ) async -> Value? {
        let noting: @Sendable (Duration?) async throws -> Value = { timeout in
            do {
                return try await wait(timeout)
            } catch let error as ZooKeeperError where error.code == .barrierBroken {
                program.journal.passages.append(.init(path: path, identity: identity, isBroken: true))
                throw error
            }
        }
        return isPatient ? await judged { try await noting(nil) } : await withRandomInterruption(noting)
    }

    /// Runs enough extra members to open the barrier. They are cancelled once no client is waiting. One extra member is
    /// enough to break a barrier.
    private func accompany(_ place: Scenario.Place, _ other: @escaping @Sendable () async -> Void) async {
        await withDiscardingTaskGroup { group in
            for _ in 1..<(place.breaks ? 2 : place.meeting) { group.addTask { await other() } }
        }
    }

    // MARK: Gates and latches

    func useGate(_ place: Scenario.Place) async {
        let gate = Gate(sessions, at: place.path)
        let dice = program.chance { $0.below(100) }
        if dice < 35 {
            let isLasting = program.chance { $0.chance(perMille: 500) }
            _ = await judged { try await gate.close(whileSessionLasts: isLasting) }
        } else if dice < 60 {
            _ = await judged { try await gate.open() }
        } else {
            await program.withHelperAtEnd({ _ = await judged { try await gate.open() } }) {
                await wait(at: place) { try await gate.pass(timeout: $0) }
            }
        }
    }

    func useLatch(_ place: Scenario.Place) async {
        let latch = CountDownLatch(sessions, at: place.path, count: place.meeting)
        guard program.chance({ $0.chance(perMille: 600) }) else {
            return await program.withHelperAtEnd({
                for _ in 0..<place.meeting { await countDown(latch, place, as: nil) }
            }) {
                await wait(at: place) { try await latch.wait(timeout: $0) }
            }
        }
        // Half of the counts use a name that other clients use too, and the rest use a unique name.
        let name = program.chance { $0.chance(perMille: 500) ? "name-\($0.index(below: place.meeting))" : nil }
        await countDown(latch, place, as: name)
    }

    private func countDown(_ latch: CountDownLatch, _ place: Scenario.Place, as name: String?) async {
        let name = name ?? "\(program.runtime.random())"
        let from = program.lastAnswer
        let left = await StateWorkload(play: self, place: place).acknowledging {
            await judged { try await latch.countDown(as: name) }
        }
        guard let left else { return }
        program.journal.counts.append(
            .init(path: place.path, name: name, from: from, left: left, until: program.lastAnswer))
    }

    private func wait(at place: Scenario.Place, _ wait: @escaping @Sendable (Duration?) async throws -> Void) async {
        let from = program.lastAnswer
        guard await withRandomInterruption(wait) != nil else { return }
        program.journal.waits.append(.init(path: place.path, from: from, until: program.lastAnswer))
    }
}
