import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Recipes
import Synchronization
import TestLanes
import VirtualTime

/// One call of one row on a new `EnsembleClient`: the steps from which ``Script`` makes the situations.
final class Play {
    /// In real time, a session must also outlast a busy machine.
    static var sessionTimeout: Duration { .seconds(TestClock.isVirtual ? 10 : 60) }
    private static var connectTimeout: Duration { sessionTimeout + .seconds(2) }

    let row: Row
    let stage: Stage
    let line: Line
    let traffic: Traffic
    private let venue: Venue
    let client: EnsembleClient
    private var call: Row.Call?
    /// The session that ``connect()`` has made.
    private var first: ZooKeeperClient?
    private var isInTheWay: Bool
    private var effectBefore = 0
    private var requestsBefore = 0

    init(_ row: Row, at venue: Venue, name: String, isBlocked: Bool, isCalm: Bool) async throws {
        (self.row, self.venue, isInTheWay) = (row, venue, isBlocked)
        line = try Line(to: venue.server)
        traffic = Traffic(on: line)
        var options = ZooKeeperClient.Options(sessionTimeout: Self.sessionTimeout)
        options.connectTimeout = Self.connectTimeout
        options.instruments = traffic
        client = try EnsembleClient(connectingTo: line.connectString, options: options)
        let path = try await venue.newPath()
        let peer = Stage(venue.peer, path: path, name: name, isBlocked: isBlocked, isCalm: isCalm, peer: nil)
        stage = Stage(client, path: path, name: name, isBlocked: isBlocked, isCalm: isCalm, peer: peer)
    }

    func close() async {
        for side in [stage, stage.peer] {
            let tasks = side.state.withLock { state in
                state.clearances = []
                return exchange(&state.tasks, with: [])
            }
            for task in tasks { task.cancel() }
        }
        stage.endWork.fire(())
        line.heal()
        await client.close()
        line.close()
    }

    // MARK: Arranging

    /// Makes the first session, and the handle if the call needs one.
    func connect() async throws {
        try await client.ready()
        first = client.session
        if row.isOnHandle { call = try await row.make(stage) }
    }

    func arrange() async throws {
        try await (stage.isBlocked ? row.blocked : row.given)?(stage.peer)
        effectBefore = try await row.effect?(stage.peer) ?? 0
    }

    /// Takes away what is in the way of the call.
    func free() async throws {
        isInTheWay = false
        for clear in stage.peer.state.withLock({ exchange(&$0.clearances, with: []) }) { try await clear() }
        try await row.given?(stage.peer)
    }

    /// Makes the call, and before it the object if there is none yet.
    ///
    /// - Parameter signal: stands for SIGTERM. If it is given, the call runs as under `stopsOnSignal: true`.
    func start(stoppingOn signal: OneShot<Void>? = nil) async throws -> Running {
        requestsBefore = traffic.begun
        let call = if let call { call } else { try await row.make(stage) }
        self.call = call
        guard let signal else { return stage.start(call) }
        return stage.start { try await runUntilStopped(by: signal) { try await call() } }
    }

    /// Makes the call once more on the same object, with nothing in its way.
    func expectNextCallToSucceed() async throws {
        for side in [stage, stage.peer] {
            side.state.withLock { ($0.round, $0.timeout) = ($0.round + 1, Stage.patience) }
        }
        if isInTheWay { try await free() } else { try await row.given?(stage.peer) }
        effectBefore = try await row.effect?(stage.peer) ?? 0
        try await expect(.succeeds, of: start(), "the next call")
    }

    // MARK: Faults

    /// Lets time pass, which takes no real time on the virtual clock.
    func skip(_ duration: Duration) async throws { try await venue.peer.runtime.sleep(for: duration) }

    /// Skips more than the session timeout and `connectTimeout`, while the line is cut.
    func skipTimeouts() async throws { try await skip(Self.connectTimeout + .seconds(2)) }

    /// Cuts the line, and returns when the client has noticed that.
    func cut() async throws {
        line.cut()
        try await eventually { client.latest?.state != .connected && client.latest?.state != .reconnected }
    }

    /// Lets the client find out that no server gives it a session.
    func failToConnect() async throws {
        let session = client.session
        try await eventually {
            try await skipTimeouts()
            return session.state.isOver
        }
    }

    /// Ends the first session at the server.
    func expire() async {
        if let first { _ = await venue.server.expire(first.sessionID) }
    }

    /// Heals the line, and returns when the client knows that its first session is over.
    func recover() async throws {
        line.heal()
        try await eventually { first?.state.isOver ?? true }
        stage.recovered.fire(())
    }

    func loseSession() async throws {
        try await cut()
        await expire()
        try await recover()
    }

    /// Overwrites every node at and below the path that has data.
    func overwriteData(with bytes: [UInt8]) async throws {
        var paths = [stage.path]
        while let path = paths.popLast() {
            do throws(ZooKeeperError) {
                paths += try await venue.peer.children(of: path).names.map { path + "/" + $0 }
                if try await venue.peer.exists(path)?.dataLength != 0 {
                    try await venue.peer.setData(at: path, to: bytes)
                }
            } catch {
                guard error.code == .noNode else { throw error }
            }
        }
    }

    // MARK: Looking on

    /// Whether a recipe has reported a warning that names the path and has this text.
    func hasWarned(of cause: String) -> Bool {
        traffic.warnings.contains { $0.contains(stage.path) && $0.contains(cause) }
    }

    /// Whether the servers say that the body's work is done.
    func isWorkRecorded() async throws -> Bool {
        guard case .shown(let isDone) = row.record else { return false }
        return try await isDone(stage.peer)
    }

    var requests: Int { traffic.begun - requestsBefore }

    /// Gives a call the time to make a request. Some make none, so nothing depends on it but how much a play covers.
    func letBegin(_ running: Running) async throws {
        _ = try await comesTrue(polls: 10) { requests > 0 || running.result != nil }
    }

    /// Returns when the call has had its answers and asks no more.
    func untilWaiting(_ running: Running) async throws {
        var (seen, quietLooks) = (0, 0)
        try await eventually {
            quietLooks = requests > 0 && requests == seen && traffic.isIdle ? quietLooks + 1 : 0
            seen = requests
            return quietLooks >= 3 || running.result != nil
        }
        if let result = running.result { throw Deviation("ended with \(result.text) although it had to wait") }
    }

    func untilWorking(_ running: Running) async throws {
        try await eventually { stage.state.withLock(\.entries) > 0 || running.result != nil }
        if let result = running.result { throw Deviation("ended with \(result.text) before its body") }
    }

    func result(of running: Running, _ what: String = "the call") async throws -> Result<Void, any Error> {
        guard try await comesTrue({ running.result != nil }), let result = running.result else {
            throw Deviation("\(what) has not ended, after \(requests) requests")
        }
        return result
    }

    /// Waits for the end of a call. One that succeeds must have taken effect once, and no call more often.
    func expect(_ ending: Ending, of running: Running, _ what: String = "the call") async throws {
        let result = try await result(of: running, what)
        guard ending.allows(result) else { throw Deviation("\(what): expected \(ending), found \(result.text)") }
        guard let effect = row.effect else { return }
        let allowed = Ending.succeeds.allows(result) ? 1...1 : stage.isBlocked ? 0...0 : 0...1
        var times = 0
        let isRight = try await comesTrue {
            times = try await effect(stage.peer) - effectBefore
            return times >= allowed.lowerBound
        }
        guard isRight, allowed.contains(times) else {
            throw Deviation("\(what) ended with \(result.text) and took effect \(times) times")
        }
    }

    /// The ephemeral nodes of the first session, at and below the path.
    func ownNodes() async throws -> Set<String> {
        var (own, paths) = (Set<String>(), [stage.path])
        while let path = paths.popLast() {
            do throws(ZooKeeperError) {
                let children = try await venue.peer.children(of: path)
                if children.stat.ephemeralOwner == first?.sessionID { own.insert(path) }
                paths += children.names.map { path + "/" + $0 }
            } catch {
                guard error.code == .noNode else { throw error }
            }
        }
        return own
    }
}

extension Result<Void, any Error> {
    var text: String { if case .failure(let error) = self { "\(error)" } else { "success" } }
}
