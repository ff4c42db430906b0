import ConclaveCore
import ConclaveSystem
import Synchronization
import TestLanes
import Testing

/// The plays that put the call of one row into one situation.
struct Script {
    private static let unfitNames = ["eu/shard-7", "/", "", ".", "..", "a\0b"]
    /// Far more than any call needs, and what a loop makes in a moment.
    private static let requestLimit = 200

    let row: Row
    private let venue: Venue
    private var deviations: [String] = []

    /// Plays a cell of the table, and returns what has not gone as expected.
    static func deviations(of row: Row, _ situation: Situation, at venue: Venue) async -> [String] {
        var script = Script(row: row, venue: venue)
        switch situation {
        case .beforeServers: await script.outage(hadSession: false)
        case .longOutage: await script.outage(hadSession: true)
        case .zeroTimeout: await script.zeroTimeout()
        case .cancelledInOutage: await script.cancellation()
        case .lostSession: await script.lostSession()
        case .unfitName: for name in unfitNames { await script.unfit(name) }
        case .closedRoot: await script.closedRoot()
        case .timeoutPasses: await script.timeouts()
        case .unansweredWrite: await script.unansweredWrites()
        case .noServer: await script.noServer()
        case .undecodableData: await script.undecodableData()
        case .throwingBody: await script.throwingBody()
        case .undisturbedBody: await script.undisturbedBody()
        case .bodyReturnsWhenCancelled: await script.interrupt(.returns)
        case .bodyIgnoresCancellation: await script.interrupt(.ignores)
        case .bodyThrowsAnotherError: await script.interrupt(.throwsAnother)
        case .bodyWorksInTask: await script.interrupt(.worksInTask)
        }
        return script.deviations
    }

    mutating func play(
        _ title: String, name: String = "name", isBlocked: Bool = false, isCalm: Bool = false,
        _ steps: (Play) async throws -> Void
    ) async {
        var play: Play?
        do {
            play = try await Play(row, at: venue, name: name, isBlocked: isBlocked, isCalm: isCalm)
            if let play { try await steps(play) }
        } catch {
            deviations.append("\(title): \(error)")
        }
        await play?.close()
    }

    // MARK: Without servers

    private mutating func outage(hadSession: Bool) async {
        let (ending, isOnHandle) = (row.conduct.outage, row.isOnHandle)
        await play("called at its beginning") { play in
            if hadSession { try await play.connect() }
            try await play.arrange()
            try await play.cut()
            try await Self.sitOut(play, expecting: ending)
        }
        // After the session a handle's calls are those of the situation "over a lost session".
        guard !isOnHandle, hadSession || ending.isAtOnce else { return }
        await play("called when the client has given a session up") { play in
            if hadSession { try await play.connect() }
            try await play.arrange()
            try await play.cut()
            try await play.failToConnect()
            try await Self.sitOut(play, expecting: ending)
        }
    }

    /// Makes the call on a line that is cut, and heals that when three more sessions could have failed.
    private static func sitOut(_ play: Play, expecting ending: Ending) async throws {
        let running = try await play.start()
        if ending.isAtOnce { _ = try await play.result(of: running) } else { try await play.letBegin(running) }
        for _ in 0..<3 {
            try await play.skipTimeouts()
            _ = try await comesTrue(polls: 2) { running.result != nil }
        }
        await play.expire()
        if !ending.maySucceed { _ = try await play.result(of: running) }
        try await play.recover()
        try await play.expect(ending, of: running)
    }

    private mutating func cancellation() async {
        await play("called in the outage") { play in
            try await play.connect()
            try await play.arrange()
            try await play.cut()
            let running = try await play.start()
            try await play.letBegin(running)
            try await Self.cancel(running, play)
        }
        if row.blocked != nil {
            await play("waiting since before the outage", isBlocked: true) { play in
                try await play.connect()
                try await play.arrange()
                let running = try await play.start()
                try await play.untilWaiting(running)
                try await play.cut()
                try await Self.cancel(running, play)
            }
        }
        if row.body != nil {
            await play("in its body") { play in
                let running = try await Self.enterBody(play, .staysOnce)
                try await play.cut()
                try await Self.cancel(running, play)
            }
        }
    }

    /// No time is skipped, so no timeout can be what ends the call.
    private static func cancel(_ running: Running, _ play: Play) async throws {
        running.task.cancel()
        let result = try await play.result(of: running)
        if case .failure(let error) = result {
            if error is CancellationError || (error as? ZooKeeperError)?.code == .cancelled { return }
        }
        // What does not wait for a server may have ended before it was cancelled.
        let ending = play.row.conduct.outage
        guard
            ending.isAtOnce && ending.allows(result)
                || play.row.isOnHandle && ending.maySucceed && ending.allows(result)
        else { throw Deviation("expected a cancellation, found \(result.text)") }
    }

    // MARK: With a session that is lost

    private mutating func lostSession() async {
        await play("with a request under way", Self.loseInFlight)
        if row.blocked != nil { await play("while it waits", isBlocked: true, Self.loseWhileWaiting) }
        if let body = row.body { await play("in its body") { try await Self.loseInBody($0, body) } }
        guard row.isOnHandle else { return }
        await play("called afterwards") { play in
            try await play.connect()
            try await play.loseSession()
            try await play.arrange()
            try await play.expect(play.row.conduct.afterLoss, of: play.start())
        }
    }

    private static func loseInFlight(_ play: Play) async throws {
        try await play.connect()
        try await play.arrange()
        if play.row.conduct.writes { play.traffic.dropAnswersAtNextWrite() } else { play.line.dropAnswers() }
        let running = try await play.start()
        try await eventually { !play.traffic.awaitsWrite || running.result != nil }
        if play.traffic.awaitsWrite { throw Deviation("ended with \(running.result?.text ?? "") and has not written") }
        // Who must fail must have begun in this session.
        if !play.row.conduct.inFlight.maySucceed { try await eventually { play.requests > 0 || running.result != nil } }
        try await play.letBegin(running)
        try await play.loseSession()
        try await play.expect(play.row.conduct.inFlight, of: running)
        if !play.row.isOnHandle { try await play.expectNextCallToSucceed() }
    }

    private static func loseWhileWaiting(_ play: Play) async throws {
        let ending = play.row.conduct.waiting
        try await play.connect()
        try await play.arrange()
        let running = try await play.start()
        try await play.untilWaiting(running)
        // A member of a barrier must have arrived in this session.
        if !ending.maySucceed { try await eventually { try await !play.ownNodes().isEmpty || play.row.isOnHandle } }
        try await play.loseSession()
        if ending.maySucceed {
            if try await comesTrue(polls: 3, { running.result.map(Ending.succeeds.allows) ?? false }) {
                throw Deviation("succeeded although it had to wait")
            }
            try await play.free()
        }
        try await play.expect(ending, of: running)
        if !play.row.isOnHandle { try await play.expectNextCallToSucceed() }
    }

    private static func loseInBody(_ play: Play, _ body: Conduct.Body) async throws {
        switch body {
        case .losesHold:
            // As a process that stands still beyond its session, and whose body ends as soon as it runs again.
            let running = try await enterBody(play, .unruly(.returns))
            play.line.dropAnswers()
            await play.expire()
            try await play.skipTimeouts()
            play.stage.endWork.fire(())
            try await play.recover()
            try await play.expect(.fails(.holdLost), of: running)
        case .runsAgain:
            let running = try await enterBody(play, .staysOnce)
            try await play.loseSession()
            try await play.expect(.succeeds, of: running)
            guard play.stage.state.withLock({ $0.wasWorkCancelled && $0.entries > 1 }) else {
                throw Deviation("the body was not cancelled and run again")
            }
        case .goesOn(let ending):
            let running = try await enterBody(play, .staysOnce)
            try await play.loseSession()
            play.stage.endWork.fire(())
            try await play.expect(ending, of: running)
        }
        if !play.row.isOnHandle { try await play.expectNextCallToSucceed() }
    }

    private static func enterBody(_ play: Play, _ work: Stage.Work) async throws -> Running {
        play.stage.state.withLock { $0.work = work }
        try await play.connect()
        try await play.arrange()
        let running = try await play.start()
        try await play.untilWorking(running)
        return running
    }

    // MARK: With other arguments and rights

    private mutating func zeroTimeout() async {
        await play("with nothing in its way", isCalm: true) { play in
            try await play.connect()
            try await play.arrange()
            play.stage.state.withLock { ($0.timeout, $0.hasReadTimeout) = (.zero, false) }
            try await play.expect(play.row.conduct.refusesZero ? .fails(.badArguments) : .succeeds, of: play.start())
            guard play.stage.state.withLock(\.hasReadTimeout) else { throw Deviation("the row passes no timeout") }
        }
        guard !row.conduct.refusesZero else { return }
        if !row.isOnHandle {
            await play("without a server") { play in
                try await play.arrange()
                try await play.cut()
                play.stage.state.withLock { $0.timeout = .zero }
                try await play.expect(.fails(.connectionLoss), of: play.start())
            }
        }
        guard row.blocked != nil else { return }
        await play("when it would have to wait", isBlocked: true, isCalm: true) { play in
            try await play.connect()
            try await play.arrange()
            let before = try await play.ownNodes()
            play.stage.state.withLock { $0.timeout = .zero }
            try await play.expect(play.row.conduct.busy, of: play.start())
            guard try await comesTrue({ try await play.ownNodes().isSubset(of: before) }) else {
                throw Deviation("has left \(try await play.ownNodes().subtracting(before)) behind")
            }
            try await play.expectNextCallToSucceed()
        }
    }

    private mutating func unfit(_ name: String) async {
        await play(name.debugDescription, name: name, isCalm: true) { play in
            try await play.connect()
            var isRefusedToPeer = false
            do {
                try await play.arrange()
            } catch let error as ZooKeeperError where error.code == .badArguments {
                isRefusedToPeer = true
            }
            let running = try await play.start()
            try await eventually { running.result != nil || play.requests > Self.requestLimit }
            guard let result = running.result else { throw Deviation("loops: \(play.requests) requests") }
            guard play.stage.state.withLock(\.hasReadName) else { throw Deviation("the row passes no name") }
            guard isRefusedToPeer else { return try await play.expect(.succeeds(or: .badArguments), of: running) }
            // Nothing can have this name, so the call may also say that it has found nothing.
            if case .failure(is WrongResult) = result { return }
            try await play.expect(.fails(.badArguments, .noNode), of: running)
        }
    }

    private mutating func closedRoot() async {
        await play("at /shop/x", isCalm: true) { play in
            try await play.connect()
            try await play.arrange()
            try await play.expect(.succeeds, of: play.start())
        }
    }
}
