import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import Recipes

/// The workloads that acquire a hold, use it, and then hand it over or release it.
extension SessionWorkload {
    func lock(_ place: Scenario.Place) async {
        let isTry = isTry()
        let permits = program.chance { 1 + $0.index(below: place.limit) }
        let reads = program.chance { $0.chance(perMille: 600) }
        let members = some(of: place)
        let acquire: @Sendable (Duration?) async throws -> LockGrant? = { timeout in
            switch place.family {
            case .readWrite:
                let lock = ReadWriteLock(sessions, at: place.path)
                if reads {
                    return isTry ? try await lock.tryAcquireRead() : try await lock.acquireRead(timeout: timeout)
                }
                return isTry ? try await lock.tryAcquireWrite() : try await lock.acquireWrite(timeout: timeout)
            case .semaphore:
                let limit = program.planted == .takesLeaseTooMany ? place.limit + 1 : place.limit
                let semaphore = DistributedSemaphore(sessions, at: place.path, limit: limit)
                if isTry { return try await semaphore.tryAcquire(permits: permits) }
                return try await semaphore.acquire(permits: permits, timeout: timeout)
            case .multiLock:
                let lock = MultiLock(sessions, at: members)
                return isTry ? try await lock.tryAcquire() : try await lock.acquire(timeout: timeout)
            default:
                let lock = DistributedLock(
                    sessions, at: place.path, order: place.family == .firstCome ? .firstCome : .fair,
                    lockDelay: place.delay)
                return isTry ? try await lock.tryAcquire() : try await lock.acquire(timeout: timeout)
            }
        }
        // The version of its node tells the holders of a first-come lock apart, so that node is lasting state.
        let grant =
            place.family == .firstCome
            ? await StateWorkload(play: self, place: place).acknowledging {
                await withRandomInterruption(acquire) ?? nil
            }
            : await withRandomInterruption(acquire) ?? nil
        guard let grant else { return }
        await keep(grant.hold, place, resources: place.family == .multiLock ? members : nil) { _ in
            await grant.release()
        }
    }

    /// Returns a random, non-empty selection of a multi-lock's paths, in their order.
    func some(of place: Scenario.Place) -> [String] {
        program.chance { random in
            let paths = place.members.filter { _ in random.chance(perMille: 600) }
            return paths.isEmpty ? [place.members[random.index(below: place.members.count)]] : paths
        }
    }

    func takeNumber(_ place: Scenario.Place) async {
        let isTry = isTry()
        let slots = WorkerSlots(sessions, at: place.path, count: place.limit)
        let slot = await withRandomInterruption { timeout in
            isTry ? try await slots.tryAcquire() : try await slots.acquire(timeout: timeout)
        }
        guard let slot, let slot else { return }
        await keep(slot.hold, place, resources: ["\(place.path)#\(slot.number)"], isShared: false) { _ in
            await slot.release()
        }
    }

    func lead(_ place: Scenario.Place) async {
        let isTry = isTry()
        let election = MasterElection(sessions, at: place.path)
        let term = await withRandomInterruption { timeout in
            isTry ? try await election.tryCampaign() : try await election.campaign(timeout: timeout)
        }
        guard let term, let term else { return }
        await keep(term.hold, place) { number in
            if !program.isFinishing, program.chance({ $0.chance(perMille: scenario.handsOverPerMille) }) {
                // Work that only a leader may do must stop before the hand-over.
                program.retire(number)
                await handOver(term, in: election)
            }
            await term.resign()
        }
    }

    /// Runs a singleton until its service has completed one term. A lost term makes the singleton campaign again.
    func runSingleton(_ place: Scenario.Place) async {
        _ = await judged {
            try await Singleton(sessions, at: place.path, restarts: RestartPolicy(attempts: 1)).run { term in
                program.journal.count("terms of singletons")
                await keep(term.hold, place) { _ in }
            }
        }
    }

    private func handOver(_ term: LeadershipTerm, in election: MasterElection) async {
        guard let others = try? await election.candidates().filter({ $0.path != term.path }), !others.isEmpty else {
            return
        }
        let candidate = program.chance { others[$0.index(below: others.count)] }
        let patience = program.chance { $0.magnitude(5...1_000) }
        let isDone = await judged { try await term.handOver(to: candidate, within: .milliseconds(patience)) }
        if isDone == true { program.journal.handOvers += 1 }
    }

    func join(_ place: Scenario.Place) async {
        // Some members stay until the end, so that the group's followers have members to see.
        let stays = program.chance { $0.chance(perMille: 100) }
        let name = stays ? "stays-\(program.runtime.random())" : "m\(program.chance { $0.index(below: place.limit) })"
        let isTry = isTry()
        let group = Group(sessions, at: place.path)
        let member = await withRandomInterruption { try await group.join(as: name, timeout: isTry ? .zero : $0) }
        guard let member, let incarnation = member.incarnation else { return }
        var holding = Holding(
            path: place.path, nodes: [member.path], token: incarnation, isShared: false, resources: [member.path],
            endsWithWindow: false)
        holding.isKept = stays
        _ = program.granted(holding, by: member.session) { member.end.map(RecipeJournal.Ending.init) }
        let isOver = await !program.pause(program.chance { 1 + $0.below(scenario.holdMilliseconds * 2) })
        if holding.isKept, isOver { return program.keep(member) }
        await member.leave()
    }

    // MARK: Holding

    /// Acts as the holder for a while, or until the hold ends, and then releases the hold.
    ///
    /// - Parameter release: gets the hold's number in the journal.
    func keep(
        _ hold: Hold, _ place: Scenario.Place, resources: [String]? = nil, isShared: Bool? = nil,
        for length: Int64? = nil,
        release: (Int) async -> Void
    ) async {
        var holding = Holding(
            path: place.path, nodes: hold.nodes.map(\.path), token: hold.token.zxid,
            isShared: isShared ?? hold.isShared,
            resources: resources ?? [place.path])
        holding.isKept = place.family == .partition
        let number = program.granted(holding, by: hold.session) { hold.end.map(RecipeJournal.Ending.init) }
        let length = length ?? program.chance { 1 + $0.below(scenario.holdMilliseconds * 2) }
        let end = program.process.now.advanced(byMilliseconds: length)
        while hold.isLive, program.process.now < end {
            if program.chance({ $0.chance(perMille: scenario.usesPerMille) }) { use(hold, place) }
            let rest = end.milliseconds(since: program.process.now) + 1
            let pace = program.chance { 1 + $0.below(max(2, scenario.holdMilliseconds / 2)) }
            guard await program.pause(min(rest, pace)) else { break }
        }
        await release(number)
        if !hold.isLive, hold.validUntil > .now {
            program.process.tell {
                $0.fail("a hold's validity ends with the hold", "\(hold.nodes[0].path) is still valid")
            }
        }
    }

    /// Does something that only a holder may do, provided that this client believes that it holds.
    private func use(_ hold: Hold, _ place: Scenario.Place) {
        guard place.family.isFenced, hold.isHeld else { return }
        let token = hold.token.zxid
        var writer = ByteWriter()
        writer.writeInt64(token.rawValue)
        let bytes = writer.bytes
        // A thread may stall for any length of time between checking its hold and writing.
        let stall = program.chance { $0.chance(perMille: 300) ? $0.magnitude(1...2_000) : 0 }
        switch program.chance({ $0.below(3) }) {
        case 0:
            program.aside {
                if stall > 0 { await program.pause(stall) }
                _ = await judged {
                    guard program.planted != .writesUnguarded else {
                        return _ = try await client.setData(at: place.guardedOutput, to: bytes)
                    }
                    _ = try await hold.guarded([.setData(place.guardedOutput, bytes)])
                }
            }
        case 1:
            program.aside {
                if stall > 0 { await program.pause(stall) }
                _ = await judged { try await client.setData(at: place.bareOutput, to: bytes) }
            }
        default:
            // Use a resource outside the ensemble, which the request reaches after a delay.
            program.process.tell { world in
                let arrival = world.time + world.random.magnitude(1...2_000) * 1_000_000
                program.journal.uses.append(.init(path: place.path, token: token, arrival: arrival))
            }
        }
    }
}

extension RecipeJournal.Ending {
    fileprivate init(_ ending: Hold.Ending) {
        switch ending {
        case .released: self = .released
        case .lost(let loss): self = .lost(loss)
        }
    }
}
