import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import ConclaveSystem
import Recipes

/// A scope whose body has ended.
struct EndedScope: Sendable {
    let nodes: [String]
    let token: Zxid
    /// The newest state that the client had seen when the body began, without and with the bytes that arrived last.
    let seen: (before: Zxid, after: Zxid)
    /// The ``World/moment()`` at which the body began.
    let began: UInt64
    /// Whether the hold reported `isHeld` at the end of the body.
    let wasHeld: Bool
    /// The last zxid that the ensemble had committed at the end of the body, which no process knows.
    let committed: Zxid
    /// The connection that the client had at the end of the body.
    let connection: Int?
    let time: Instant
    var outcome = Outcome.other

    enum Outcome: Equatable, Sendable {
        /// - Parameter isAnswered: whether the scope could wait for the answer to its release. It could if the
        ///   connection lasted and, for a cancelled caller, the answer came within the time that such a caller waits.
        case success(isAnswered: Bool)
        case holdLost
        case other
    }
}

/// Holds as services take them: `withLock`, `whileLeader`, `withLease`, `withSlot` and `consume`.
struct ScopeWorkload: Sendable {
    let play: SessionWorkload
    let place: Scenario.Place

    private var program: Program { play.program }

    /// The number of a scope in the journal, once its body has ended.
    private final class Ticket: @unchecked Sendable {
        // Like ``ClientProcess``, this is used only by the thread that runs the simulation.
        var number: Int?
    }

    func hold() async {
        if play.scenario.removesNodes, program.chance({ $0.chance(perMille: 100) }) { return await removeAnyNode() }
        _ = await play.withRandomInterruption { timeout in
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

    /// Consumes until the run ends, with orderly stops in between. A delivery counts as successful if the next one
    /// begins without a failure having been reported.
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
            if Task.isCancelled {
                // A body that a shutdown has cut short throws or simply returns, and its item is created again in both
                // cases. A body that has completed its work says so.
                ticket.number = nil
                guard program.chance({ $0.chance(perMille: 300) }) else {
                    if program.chance({ $0.chance(perMille: 500) }) { throw CancellationError() }
                    return
                }
                program.journal.takes.append(.init(path: place.path, payloads: [delivery.item], isByConsumer: true))
                return try await delivery.finish()
            }
            program.journal.takes.append(.init(path: place.path, payloads: [delivery.item], isByConsumer: true))
        }
    }

    /// The body of a scope. It returns normally even if it is cancelled, like work that has just finished.
    private func body(_ hold: Hold, _ ticket: Ticket, resources: [String]? = nil, isShared: Bool? = nil) async {
        let seen = (program.runtime.witness.seenBefore, program.runtime.witness.seen)
        let began = program.moment()
        if play.scenario.removesNodes {
            // A holder whose node is removed believes in its hold until the watch fires. Only the holders of scopes are
            // told of a removal.
            let length = program.chance { 1 + $0.below(play.scenario.holdMilliseconds * 2) }
            if program.chance({ $0.chance(perMille: 300) }) { remove(from: hold, within: length) }
            await program.pause(length)
        } else {
            await play.keep(hold, place, resources: resources, isShared: isShared) { _ in }
        }
        ticket.number = program.journal.scopes.count
        program.journal.scopes.append(
            .init(
                nodes: hold.nodes.map(\.path), token: hold.token.zxid, seen: seen, began: began, wasHeld: hold.isHeld,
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

    // MARK: Removing nodes by hand

    private func remove(from hold: Hold, within milliseconds: Int64) {
        let node = program.chance { hold.nodes[$0.index(below: hold.nodes.count)].path }
        let delay = program.chance { $0.below(milliseconds) }
        program.aside {
            await program.pause(delay)
            _ = await play.judged { try await play.client.delete(node) }
        }
    }

    /// Removes the node of a random holder or waiter, which may belong to any client.
    private func removeAnyNode() async {
        let parent = program.chance { place.parents[$0.index(below: place.parents.count)] }
        _ = await play.judged {
            let names = try await play.client.children(of: parent).names.sorted()
            guard !names.isEmpty else { return }
            try await play.client.delete(parent + "/" + program.chance { names[$0.index(below: names.count)] })
        }
    }
}
