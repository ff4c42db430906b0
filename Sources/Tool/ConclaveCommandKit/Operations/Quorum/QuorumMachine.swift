import ConclaveConsensus
import ConclaveCore
import ConclaveSystem

/// An action that ``QuorumMachine`` asks its driver to perform.
package enum QuorumAction: Equatable, Sendable {
    case start(Int)
    /// Call ``QuorumMachine/delayPassed(_:)`` for this server after the delay.
    case startLater(Int, milliseconds: Int64)
    case signal(Int, Signal)
    /// Call ``QuorumMachine/graceOver(_:)`` for this shutdown stage after the delay.
    case limitGrace(stage: Int, milliseconds: Int64)
    /// Print a message for the user.
    case tell(String)
    case warn(String)
    /// Announce that all servers are serving for the first time.
    case announce
    /// Exit the tool, because all server processes have ended. `failure` is the reason if the run has failed.
    case finish(failure: String?)
}

/// The state machine that supervises the server processes of `conclave quorum`. It takes events and produces actions.
///
/// ```
///   starting ─ all serve ─▶ running ─ interrupted, or none remain ─▶ stopping ─ all ended ─▶ finish
///       └── one ended: failure ─────────────────────────────────────────▲
/// ```
///
/// To avoid needless elections, servers are stopped in stages: first observers, then followers, then the leader.
package struct QuorumMachine: Sendable {
    package enum Phase: Equatable, Sendable { case starting, running, stopping }

    private struct Server: Sendable {
        let id: Int
        let isObserver: Bool
        var process: Int32?
        var startedAt = Instant.start
        var serves = false
        /// The number of consecutive times that the server exited soon after starting.
        var earlyEnds = 0
        var isAwaitingRestart = false
    }

    /// An exit within this time after the start counts as an early exit.
    package static let earlyMilliseconds: Int64 = 10_000
    /// The number of consecutive early exits after which a server is no longer restarted.
    package static let earlyEndLimit = 5
    /// The grace period between SIGTERM and SIGKILL.
    package static let graceMilliseconds: Int64 = 10_000

    package private(set) var phase = Phase.starting
    package private(set) var leader: Int?
    private var servers: [Server]
    private let restarts: Bool
    private var actions: [QuorumAction] = []
    private var failure: String?
    private var stage = 0
    private var hasHinted = false
    private var isFinished = false

    /// - Parameter restarts: whether a server that has ended is started again.
    package init(_ plan: QuorumPlan, restarts: Bool) {
        servers = plan.members.map { Server(id: $0.id, isObserver: $0.isObserver) }
        self.restarts = restarts
        for server in servers { actions.append(.start(server.id)) }
    }

    package mutating func takeActions() -> [QuorumAction] {
        defer { actions = [] }
        return actions
    }

    package var hasActions: Bool { !actions.isEmpty }

    /// A description of the startup progress, or `nil` once startup is over.
    package var progress: String? {
        guard phase == .starting else { return nil }
        return "\(servers.count(where: \.serves)) of \(servers.count) servers serve"
    }

    // MARK: Events

    package mutating func started(_ id: Int, process: Int32, now: Instant) {
        change(id) { server in
            server.process = process
            server.startedAt = now
        }
    }

    /// Handles a server process that could not be spawned.
    package mutating func startFailed(_ id: Int, _ reason: String) {
        fail("server \(id): \(reason)")
    }

    /// A server has sent a report.
    package mutating func reported(_ id: Int, _ report: ServerReport) {
        guard let index = index(of: id), servers[index].process != nil, phase != .stopping else { return }
        switch report {
        case .ready(let address):
            servers[index].serves = true
            tell(
                "server \(id)\(role(of: servers[index])) serves on \(address) (process \(servers[index].process ?? 0))")
            guard phase == .starting, servers.allSatisfy(\.serves) else { return }
            phase = .running
            actions.append(.announce)
        case .event(let event) where event.kind == .leading:
            leader = id
            tell("server \(id) leads")
        case .event(let event) where event.kind == .cannotHeal && phase == .starting:
            fail("server \(id) \(event.message)")
        // Show only warnings and errors, because a new server also reports healing when it first fetches its data.
        case .event(let event) where [.healing, .cannotHeal].contains(event.kind) && event.level >= .warning:
            warn("server \(id) \(event.message)")
        case .event: break
        }
    }

    /// Handles the exit of a server process. `lastLines` is the end of its output.
    package mutating func ended(_ id: Int, _ status: ExitStatus, lastLines: [String], now: Instant) {
        guard let index = index(of: id), let process = servers[index].process else { return }
        let lived = now.milliseconds(since: servers[index].startedAt)
        servers[index].process = nil
        servers[index].serves = false
        if leader == id { leader = nil }
        switch phase {
        case .starting:
            for line in lastLines { actions.append(.warn("  " + line)) }
            fail("server \(id) \(Self.text(status)) before it served")
        case .running:
            warn("server \(id) (process \(process)) \(Self.text(status))" + consequence())
            restart(index, lived: lived)
        case .stopping: nextStage()
        }
    }

    package mutating func delayPassed(_ id: Int) {
        guard phase == .running, let index = index(of: id), servers[index].isAwaitingRestart else { return }
        servers[index].isAwaitingRestart = false
        actions.append(.start(id))
    }

    /// Handles a signal from the user. The first starts an orderly shutdown, and a second kills all servers.
    package mutating func interrupted() {
        guard phase == .stopping else { return stop() }
        stage += 1
        for server in servers where server.process != nil { actions.append(.signal(server.id, .kill)) }
    }

    package mutating func graceOver(_ stage: Int) {
        guard phase == .stopping, stage == self.stage else { return }
        for server in servers where server.process != nil && isDue(server) {
            warn("server \(server.id) did not exit in time; killing it")
            actions.append(.signal(server.id, .kill))
        }
    }

    // MARK: Parts

    private mutating func restart(_ index: Int, lived: Int64) {
        let isEarly = lived < Self.earlyMilliseconds
        servers[index].earlyEnds = isEarly ? servers[index].earlyEnds + 1 : 0
        let (id, count) = (servers[index].id, servers[index].earlyEnds)
        guard restarts else { return endIfAlone() }
        guard count < Self.earlyEndLimit else {
            warn("server \(id) has ended \(count) times soon after its start: it stays down")
            return endIfAlone()
        }
        servers[index].isAwaitingRestart = true
        tell("restarting server \(id)")
        // Restart immediately after a long run. After early exits, back off for 0.5, 1, 2 and 4 seconds.
        actions.append(.startLater(id, milliseconds: count == 0 ? 0 : 250 << Int64(count)))
    }

    private mutating func endIfAlone() {
        guard servers.allSatisfy({ $0.process == nil && !$0.isAwaitingRestart }) else { return }
        fail("no server is left")
    }

    /// Returns a suffix for the message about a server's exit, which warns of a lost quorum and suggests `--restart`
    /// once.
    private mutating func consequence() -> String {
        let voters = servers.filter { !$0.isObserver }
        let alive = voters.count { $0.process != nil }
        var text = alive > voters.count / 2 ? "" : "; \(alive) of \(voters.count) voting servers are too few to serve"
        if !restarts, !hasHinted { text += "; with --restart it would be started again" }
        hasHinted = true
        return text
    }

    private mutating func fail(_ reason: String) {
        failure = failure ?? reason
        if phase != .stopping { stop() }
    }

    private mutating func stop() {
        phase = .stopping
        stage = 0
        nextStage()
    }

    /// Sends SIGTERM to the servers of the next shutdown stage, once all servers of earlier stages have exited.
    private mutating func nextStage() {
        guard !isFinished else { return }
        guard servers.contains(where: { $0.process != nil }) else {
            isFinished = true
            return actions.append(.finish(failure: failure))
        }
        func isAwaited(_ server: Server) -> Bool { server.process != nil && isDue(server) }
        guard !servers.contains(where: isAwaited) else { return }
        // Skip empty stages. The loop terminates, because at least one server is still running.
        while !servers.contains(where: isAwaited) { stage += 1 }
        for server in servers where isAwaited(server) {
            actions.append(.signal(server.id, .terminate))
        }
        actions.append(.limitGrace(stage: stage, milliseconds: Self.graceMilliseconds))
    }

    /// Returns the shutdown stage in which a server is stopped.
    private func turn(of server: Server) -> Int { server.isObserver ? 1 : server.id == leader ? 3 : 2 }

    /// Returns whether the shutdown has reached this server's stage.
    private func isDue(_ server: Server) -> Bool { turn(of: server) <= stage }

    private func role(of server: Server) -> String { server.isObserver ? ", an observer," : "" }

    private func index(of id: Int) -> Int? { servers.firstIndex { $0.id == id } }

    private mutating func change(_ id: Int, _ body: (inout Server) -> Void) {
        if let index = index(of: id) { body(&servers[index]) }
    }

    private mutating func tell(_ text: String) { actions.append(.tell(text)) }
    private mutating func warn(_ text: String) { actions.append(.warn(text)) }

    private static func text(_ status: ExitStatus) -> String {
        switch status {
        case .exited(let code): "ended with status \(code)"
        case .signalled(let signal): "was ended by \(signal)"
        }
    }
}
