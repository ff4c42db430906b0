import ConclaveCore

/// A harness for one server without a cluster. The caller chooses the server's next input, and delivers its bytes.
///
/// The harness is deterministic: equal benches and equal inputs give equal outputs.
package struct SimulatedServerHarness<Server: SimulatedServer> {
    /// The inputs of the server. Its connections are called lines, and are numbered from 0 at each start.
    package enum Input: Hashable, Sendable {
        case start
        /// The server loses power, and with it everything that was not synced.
        case crash
        /// The server accepts a connection, whose line number is the present ``SimulatedServerHarness/lineCount``.
        case accepted(Port)
        case dialled(line: Int, succeeded: Bool)
        case received([UInt8], line: Int)
        case closed(line: Int)
        /// A client connects, sends these bytes and disconnects.
        case visited([UInt8])
        /// The disk carries out one queued operation.
        case store
        case pass(milliseconds: Int64)
    }

    package struct Output: Sendable {
        /// The server's steps, in which connections are identified by their lines.
        package var steps: [ServerStep] = []
        /// The bytes sent on each line. An empty array marks the end of the connection.
        package var sent: [(line: Int, bytes: [UInt8])] = []
        package var dialled: [(line: Int, server: Int, port: Port)] = []
        package var stopReason: StopReason?
    }

    private struct Recorder: StepChecker {
        var steps: [ServerStep] = []

        mutating func take(_ step: ServerStep, of server: Int) { steps.append(step) }
        func conclude() -> [String: Int] { [:] }
    }

    private let process: Int
    private var server: Server?
    /// The server's disk, while the server is down.
    private var disk = SimulatedDisk()
    package private(set) var starts = 0
    package private(set) var lineCount = 0
    package private(set) var storageOrders = 0
    package private(set) var uptimeMilliseconds: Int64 = 0
    /// The time until the server's next deadline, or `nil` while it is down.
    package private(set) var restMilliseconds: Int64?

    /// Creates a bench whose server is down and has an empty disk.
    package init(process: Int) { self.process = process }

    package mutating func take(_ input: Input, _ options: SimulationOptions, _ setup: Server.Setup) -> Output {
        switch input {
        case .start: starts += 1
        case .accepted, .visited: lineCount += 1
        case .store: storageOrders -= 1
        case .pass(let milliseconds): uptimeMilliseconds += milliseconds
        case .crash: (lineCount, storageOrders, uptimeMilliseconds) = (0, 0, 0)
        case .dialled, .received, .closed: break
        }
        var world = makeWorld(options)
        tell(input, setup, &world)
        var output = Output(
            steps: (world.checkers.first as? Recorder)?.steps ?? [], stopReason: world.processes[process].stopReason)
        for line in world.lines.indices {
            let far = world.ends[line * 2 + 1]
            output.sent += far.incoming.map { (line, $0.bytes) }
            if line >= lineCount { output.dialled.append((line, Int(far.process), world.lines[line].port)) }
        }
        lineCount = world.lines.count
        storageOrders += Int(world.processes[process].storageOrders)
        restMilliseconds = server?.nextDeadline.milliseconds(since: world.now)
        return output
    }

    /// A world in which all lines are open, and nothing that is sent ever arrives.
    private func makeWorld(_ options: SimulationOptions) -> World {
        var options = options
        (options.hasJudges, options.network.splitsPerMille) = (false, 0)
        var world = World(options)
        world.current = process
        // Each start is an hour later than the previous one, because session ids are derived from the clock.
        world.time = (Int64(starts) * 3_600_000 + uptimeMilliseconds) * 1_000_000
        world.checkers = [Recorder()]
        world.lines = [Line](repeating: Line(), count: lineCount)
        world.ends = [ConnectionEnd](repeating: ConnectionEnd(state: .open), count: lineCount * 2)
        return world
    }

    private mutating func tell(_ input: Input, _ setup: Server.Setup, _ world: inout World) {
        func link(_ line: Int) -> Link { Link(line: line, side: 0, generation: 0) }
        switch input {
        case .start: server = Server(setup, disk: exchange(&disk, with: SimulatedDisk()), world: &world)
        case .crash:
            if let ended = server.take() { disk = ended.disk.afterCrash(.nothing, seed: 0) }
            world.tap(.crashed)
        case .accepted(let port): server?.accepted(link(lineCount - 1), on: port, world: &world)
        case .dialled(let line, true): server?.dialled(link(line), world: &world)
        case .dialled(let line, false): server?.dialFailed(link(line), world: &world)
        case .received(let bytes, let line): server?.received(bytes.span, on: link(line), world: &world)
        case .closed(let line): server?.closed(link(line), world: &world)
        case .visited(let bytes):
            let line = lineCount - 1
            for part in [Input.accepted(.client), .received(bytes, line: line), .closed(line: line)] {
                tell(part, setup, &world)
            }
        case .store: server?.performStorage(world: &world)
        case .pass: if let deadline = server?.nextDeadline, deadline <= world.now { server?.tick(world: &world) }
        }
    }
}
