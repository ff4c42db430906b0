import ConclaveClient
import ConclaveCore
import Foundation
import Synchronization
import TestLanes
import Testing

/// The plays that judge what a call says when something is wrong.
extension Script {
    /// Shorter than the silence after which the client of a play gives up a connection, even if it is skipped thrice.
    private static let timeout = Duration.milliseconds(1_500)
    private static let secret = "secret-4711"
    private static let noSession = "(\(ZooKeeperError.Code.unreachable))"
    private static let ownError = ZooKeeperError(
        .badVersion, path: "/own", message: "the body's own request has failed")

    // MARK: Timeouts

    mutating func timeouts() async {
        // The timeout of a proposal is the participants' time to vote, and ends with a decision.
        if row.blocked != nil, !row.conduct.refusesZero {
            await play("behind somebody else", isBlocked: true, isCalm: true) { play in
                try await play.connect()
                try await play.arrange()
                let running = try await Self.startWithTimeout(play)
                try await play.untilWaiting(running)
                try await play.skip(Self.timeout)
                let error = try await Self.error(of: running, play)
                guard play.row.conduct.busy.allows(.failure(error)) || error.code == .deadlineExceeded,
                    !error.isUnavailable, error.isOutcomeUnknown == play.row.conduct.mayBeCounted
                else { throw Deviation("ordinary waiting ended with \(error)") }
            }
        }
        if !row.isOnHandle {
            await play("with a wrong port") { play in
                try await play.arrange()
                try await play.cut()
                try await Self.expectOutage(play)
            }
        }
        await play("with a killed server") { play in
            try await play.connect()
            try await play.arrange()
            try await play.cut()
            try await Self.expectOutage(play)
        }
        await play("with a frozen server") { play in
            try await play.connect()
            try await play.arrange()
            play.line.dropAnswers()
            try await Self.expectOutage(play, isFrozen: true)
        }
    }

    private static func expectOutage(_ play: Play, isFrozen: Bool = false) async throws {
        let running = try await startWithTimeout(play)
        if isFrozen { try await untilSent(running, play) } else { try await play.letBegin(running) }
        try await skipTimeout(of: running, play)
        let error = try await Self.error(of: running, play)
        let hasCause = (error.underlying as? ZooKeeperError)?.code == .unreachable
        guard error.isUnavailable, error.code == .deadlineExceeded ? hasCause : error.code == .operationTimeout else {
            throw Deviation("the outage ended with \(error)")
        }
    }

    private static func startWithTimeout(_ play: Play) async throws -> Running {
        play.stage.state.withLock { $0.timeout = timeout }
        return try await play.start()
    }

    /// Skips the timeout, and then the grace periods in which some calls wait for a last reply.
    private static func skipTimeout(of running: Running, _ play: Play) async throws {
        for _ in 0..<3 where running.result == nil {
            try await play.skip(timeout)
            _ = try await comesTrue(polls: 20) { running.result != nil }
        }
    }

    private static func untilSent(_ running: Running, _ play: Play) async throws {
        try await eventually { play.client.session.driver.load.waiters > 0 || running.result != nil }
    }

    private static func error(of running: Running, _ play: Play) async throws -> ZooKeeperError {
        let result = try await play.result(of: running)
        guard case .failure(let error as ZooKeeperError) = result else { throw Deviation("ended with \(result.text)") }
        return error
    }

    // MARK: Unknown outcomes

    mutating func unansweredWrites() async {
        await interruptWrite("and the session expires") { play, _ in try await play.loseSession() }
        await interruptWrite("and the client is closed") { play, _ in
            try await play.cut()
            play.stage.start { [client = play.client] in await client.close() }
            try await eventually {
                try await play.skip(.seconds(1))
                return play.client.session.state.isOver
            }
        }
        await interruptWrite("and no server comes back") { play, running in
            try await play.cut()
            _ = try await comesTrue(polls: 3) {
                try await play.skipTimeouts()
                return running.result != nil
            }
            try await play.loseSession()
        }
        await interruptWrite("and time passes") { play, running in
            try await Self.skipTimeout(of: running, play)
            running.task.cancel()
            try await play.cut()
        }
    }

    private mutating func interruptWrite(_ title: String, _ interrupt: (Play, Running) async throws -> Void) async {
        await play(title) { play in
            try await play.connect()
            try await play.arrange()
            play.traffic.dropAnswersAtNextWrite()
            let running = try await Self.startWithTimeout(play)
            try await eventually { !play.traffic.awaitsWrite || running.result != nil }
            try await Self.untilSent(running, play)
            try await interrupt(play, running)
            guard case .failure(let error as ZooKeeperError) = try await play.result(of: running) else { return }
            if play.traffic.hasUnansweredWrite, !error.isOutcomeUnknown {
                throw Deviation("claims to know the outcome: \(error)")
            }
        }
    }

    // MARK: Errors that must not be swallowed

    mutating func noServer() async {
        await play("for longer than the connect timeout") { play in
            try await play.arrange()
            try await play.cut()
            let running = try await play.start()
            for _ in 0..<3 where running.result == nil && !play.hasWarned(of: Self.noSession) {
                _ = try await comesTrue(polls: 10) {
                    running.result != nil || play.hasWarned(of: Self.noSession)
                }
                try await play.skipTimeouts()
            }
            if try await comesTrue({ running.result != nil || play.hasWarned(of: Self.noSession) }) == false {
                throw Deviation("waits without a warning that names its path: \(play.traffic.warnings)")
            }
            switch running.result {
            case nil: break
            case .success: guard play.row.conduct.outage.isAtOnce else { throw Deviation("succeeded") }
            case .failure(let error):
                guard (error as? ZooKeeperError)?.isUnavailable == true else { throw Deviation("threw \(error)") }
            }
        }
    }

    /// A call that decodes none of the data still gets the right result, which its row checks.
    mutating func undecodableData() async {
        await play("in every node", isCalm: true) { play in
            try await play.connect()
            try await play.arrange()
            try await play.overwriteData(with: Array("{\(Self.secret)".utf8) + [0xFF])
            let running = try await play.start()
            _ = try await comesTrue { running.result != nil || play.hasWarned(of: ": ") }
            if let warning = play.traffic.warnings.first(where: { $0.contains(Self.secret) }) {
                throw Deviation("a warning quotes the data: \(warning)")
            }
            guard !play.hasWarned(of: ": ") else { return }
            switch running.result {
            case nil: throw Deviation("waits without a warning")
            case .failure(is WrongResult), .failure(is Deviation): throw Deviation("has a wrong result and no warning")
            case .success, .failure: break
            }
        }
    }

    mutating func throwingBody() async {
        await play("once", isCalm: true) { play in
            play.stage.state.withLock { $0.work = .throwsOnce(BodyFailure()) }
            try await play.connect()
            try await play.arrange()
            let (running, cause) = (try await play.start(), BodyFailure().description)
            guard try await comesTrue({ running.result?.text.contains(cause) == true || play.hasWarned(of: cause) })
            else { throw Deviation("has swallowed the error, and ended with \(running.result?.text ?? "nothing")") }
        }
        await play("an error of the client", isCalm: true) { play in
            play.stage.state.withLock { $0.work = .throwsOnce(Self.ownError) }
            try await play.connect()
            try await play.arrange()
            let running = try await play.start()
            try await eventually { running.result != nil || play.hasWarned(of: Self.ownError.message) }
            guard case .failure(let error)? = running.result else { return }
            guard let error = error as? ZooKeeperError, error == Self.ownError, !error.isOutcomeUnknown else {
                throw Deviation("has changed the body's error to \(error)")
            }
        }
    }
}
