import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import ConclaveSystem
import Recipes

/// A scope whose body has ended.
struct EndedScope: Sendable {
    let nodes: [String]
    let token: Zxid
    /// What the client had seen when the body began: before the bytes that came last, and with them.
    let seen: (before: Zxid, after: Zxid)
    /// What the hold said at the end of the body.
    let wasHeld: Bool
    /// What the ensemble had committed by then, which no process knows.
    let committed: Zxid
    /// The connection that the client had then.
    let connection: Int?
    let time: Instant
    var outcome = Outcome.other

    enum Outcome: Equatable, Sendable {
        /// - Parameter isAnswered: whether the scope could wait for the answer to the release: the connection lasted, and a
        ///   cancelled caller was not kept for longer than it waits.
        case success(isAnswered: Bool)
        case holdLost
        case other
    }
}

/// Holds as services take them: `withLock`, `whileLeader`, `withLease`, `withSlot` and `consume`.
struct ScopeWorkload: Sendable {
    let play: Play
    let place: Scenario.Place

    private var program: Program { play.program }

    /// The number of a scope in the journal, once its body has ended.
    private final class Ticket: @unchecked Sendable {
        // Confined like ``ClientProcess``.
        var number: Int?
    }

    func hold() async {
        if play.scenario.removesNodes, program.chance({ $0.chance(perMille: 100) }) { return await removeAnyNode() }
        _ = await play.impatiently { timeout in
            let ticket = Ticket()
            do {
                try await scope(timeout, ticket)
                conclude(ticket, nil)
            } catch {
                conclude(ticket, error)
                throw error
            }
        }
    }

    private func scope(_ timeout: Duration?, _ ticket: Ticket) async throws {
        let (sessions, path) = (play.sessions, place.path)
        let plain: @Sendable (LockGrant) async -> Void = { await body($0.hold, ticket) }
        switch place.family {
        case .readWrite where program.chance({ $0.chance(perMille: 500) }):
            try await ReadWriteLock(sessions, at: path).withReadLock(timeout: timeout, plain)
        case .readWrite: try await ReadWriteLock(sessions, at: path).withWriteLock(timeout: timeout, plain)
        case .election:
            try await MasterElection(sessions, at: path).whileLeader(timeout: timeout) { await body($0.hold, ticket) }
        case .semaphore:
            let permits = program.chance { 1 + $0.index(below: place.limit) }
            try await DistributedSemaphore(sessions, at: path, limit: place.limit)
                .withLease(permits: permits, timeout: timeout, plain)
        case .multiLock:
            let members = play.some(of: place)
            try await MultiLock(sessions, at: members).withLock(timeout: timeout) {
                await body($0.hold, ticket, resources: members)
            }
        case .workerSlots:
            try await WorkerSlots(sessions, at: path, count: place.limit).withSlot(timeout: timeout) {
                await body($0.hold, ticket, resources: ["\(path)#\($0.number)"], isShared: false)
            }
        default:
            try await DistributedLock(sessions, at: path, order: place.family == .firstCome ? .firstCome : .fair)
                .withLock(timeout: timeout, plain)
        }
    }

    /// Consumes until the run comes to its end, with orderly stops in between. A delivery has succeeded if the next one begins and no failure was told.
    func consume(_ queue: DistributedQueue<[UInt8]>) async {
        await play.untilTheEnd {
            while !Task.isCancelled, !play.isOver {
                let time = program.chance { $0.magnitude(50...3_000) }
                let isGraceful = program.chance { $0.chance(perMille: 500) }
                await withDiscardingTaskGroup { group in
                    group.addTask { _ = await play.judged { try await consume(queue, for: isGraceful ? time : nil) } }
                    guard !isGraceful else { return }
                    await program.pause(time)
                    group.cancelAll()
                }
                await program.rest()
            }
        }
    }

    private func consume(_ queue: DistributedQueue<[UInt8]>, for milliseconds: Int64?) async throws {
        let ticket = Ticket()
        try await queue.consume { _, error in
            conclude(ticket, error)
        } until: {
            if let milliseconds { await program.pause(milliseconds) } else { try await OneShot<Void>().wait() }
        } _: { delivery in
            conclude(ticket, nil)
            await body(delivery.hold, ticket, resources: [place.path + "/" + delivery.name])
            // As a body that a shutdown has cut short: its item is made anew.
            if Task.isCancelled, program.chance({ $0.chance(perMille: 700) }) {
                ticket.number = nil
                throw CancellationError()
            }
            program.journal.takes.append(.init(path: place.path, payloads: [delivery.item], isByConsumer: true))
        }
    }

    /// Returns normally also when it is cancelled, as work does that has just come to its end.
    private func body(_ hold: Hold, _ ticket: Ticket, resources: [String]? = nil, isShared: Bool? = nil) async {
        let seen = (program.runtime.witness.seenBefore, program.runtime.witness.seen)
        if play.scenario.removesNodes {
            // Whose node is removed believes in the hold until the watch fires: only those of scopes are told.
            let length = program.chance { 1 + $0.below(play.scenario.holdMilliseconds * 2) }
            if program.chance({ $0.chance(perMille: 300) }) { remove(from: hold, within: length) }
            await program.pause(length)
        } else {
            await play.keep(hold, place, resources: resources, isShared: isShared) { _ in }
        }
        ticket.number = program.journal.scopes.count
        program.journal.scopes.append(
            .init(
                nodes: hold.nodes.map(\.path), token: hold.token.zxid, seen: seen, wasHeld: hold.isHeld,
                committed: program.lastCommitted, connection: program.runtime.witness.connection,
                time: program.runtime.now))
    }

    private func conclude(_ ticket: Ticket, _ error: (any Error)?) {
        guard let number = ticket.number else { return }
        ticket.number = nil
        if let error {
            if (error as? ZooKeeperError)?.code == .holdLost { program.journal.scopes[number].outcome = .holdLost }
        } else {
            let before = program.journal.scopes[number].connection
            let waited = program.runtime.now.milliseconds(since: program.journal.scopes[number].time)
            let hasGivenUp = Task.isCancelled && .milliseconds(waited) >= RecipeLimits.lastAnswer
            program.journal.scopes[number].outcome = .success(
                isAnswered: before != nil && before == program.runtime.witness.connection && !hasGivenUp)
        }
    }

    // MARK: Somebody who removes nodes

    private func remove(from hold: Hold, within milliseconds: Int64) {
        let node = program.chance { hold.nodes[$0.index(below: hold.nodes.count)].path }
        let delay = program.chance { $0.below(milliseconds) }
        program.aside {
            await program.pause(delay)
            _ = await play.judged { try await play.client.delete(node) }
        }
    }

    /// That of a holder or a waiter, of whatever client.
    private func removeAnyNode() async {
        let parent = program.chance { place.parents[$0.index(below: place.parents.count)] }
        _ = await play.judged {
            let names = try await play.client.children(of: parent).names.sorted()
            guard !names.isEmpty else { return }
            try await play.client.delete(parent + "/" + program.chance { names[$0.index(below: names.count)] })
        }
    }
}
