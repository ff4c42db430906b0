import ConclaveCore
import ConclaveSimulator

/// One state of an exploration: the servers, the bytes in flight between them, and the model that has followed their
/// steps.
struct EnsembleState {
    /// One end of a connection. It is removed once its server has closed it or has learned that it was closed.
    struct End {
        let connection: ServerStep.Connection
        let server: Int
        let line: Int
        let peer: Int
        let carriesVotes: Bool
        /// The chunks that have not arrived yet. An empty chunk marks the end of the connection.
        var inbox: [[UInt8]] = []

        var isEnding: Bool { inbox.last?.isEmpty == true }
    }

    let states: ServerStates
    /// For each server, the number of its state in `states`.
    private(set) var servers: [Int]
    /// Sorted by server and line.
    var ends: [End] = []
    /// The remaining budget of writes and faults.
    var left: ExplorationBounds
    private(set) var model: ZabModel
    /// The highest epoch allowed: two for the start and two for each fault. An ensemble that needs more is stuck in a
    /// loop of elections.
    let epochLimit: Int

    /// Creates the initial state, in which all servers are down and their disks are empty.
    init(_ bounds: ExplorationBounds, planted: PlantedBug?) {
        states = ServerStates(bounds, planted: planted)
        servers = Array(0..<bounds.servers)
        left = bounds
        epochLimit = 2 * (1 + bounds.crashes + bounds.breaks + bounds.timeouts)
        model = ZabModel(ClusterOptions(states.options))
    }

    var fingerprint: Int {
        var hasher = Hasher()
        hasher.combine(servers)
        for end in ends {
            // The server and the peer of an end need no hashing, because the servers' own states contain them.
            hasher.combine(end.connection)
            hasher.combine(end.inbox.count)
            for bytes in end.inbox { hasher.combine(block: bytes) }
        }
        hasher.combine(left)
        hasher.combine(model)
        return hasher.finalize()
    }

    subscript(server: Int) -> ServerStates.State { states.all[servers[server]] }

    func isUp(_ server: Int) -> Bool { self[server].bench.restMilliseconds != nil }

    /// Gives a server an input, checks its steps against the model, and queues the bytes that it sends.
    mutating func tell(_ server: Int, _ input: ServerStates.Input) throws(Rejection) {
        let (next, output) = states.successor(of: servers[server], on: input)
        servers[server] = next
        if let reason = output.stopReason { throw Rejection("no server ends without a cause", "\(reason)") }
        for step in output.steps { try model.take(named(step, of: server), of: server) }
        for (line, bytes) in output.sent { send(bytes, on: line, from: server) }
        if case .closed(let line) = input { send([], on: line, from: server) }
        if input == .crash { for end in ends where end.server == server { send([], on: end.line, from: server) } }
        for (line, peer, port) in output.dialled { try connect(line, of: server, to: peer, port) }
    }

    /// Delivers the oldest chunk to an end.
    mutating func deliver(to index: Int) throws(Rejection) {
        let (bytes, line) = (ends[index].inbox.removeFirst(), ends[index].line)
        try tell(ends[index].server, bytes.isEmpty ? .closed(line: line) : .received(bytes, line: line))
    }

    private func index(of line: Int, at server: Int) -> Int? {
        ends.firstIndex { $0.server == server && $0.line == line }
    }

    private mutating func send(_ bytes: [UInt8], on line: Int, from server: Int) {
        guard let own = index(of: line, at: server) else { return }
        let far = ends.firstIndex { $0.connection == ends[own].connection && $0.server != server }
        if let far, !ends[far].isEnding { ends[far].inbox.append(bytes) }
        if bytes.isEmpty { ends.remove(at: own) }
    }

    private mutating func connect(_ line: Int, of server: Int, to peer: Int, _ port: Port) throws(Rejection) {
        guard isUp(peer) else { return try tell(server, .dialled(line: line, succeeded: false)) }
        let name = ServerStep.Connection(server << 48 | self[server].bench.starts << 32 | line)
        for (own, line, far) in [(server, line, peer), (peer, self[peer].bench.lineCount, server)] {
            let place = ends.firstIndex { ($0.server, $0.line) > (own, line) } ?? ends.count
            ends.insert(
                End(connection: name, server: own, line: line, peer: far, carriesVotes: port == .election), at: place)
        }
        try tell(peer, .accepted(port))
        try tell(server, .dialled(line: line, succeeded: true))
    }

    /// Returns the step with the server's own line number replaced by the shared name of the connection.
    private func named(_ step: ServerStep, of server: Int) -> ServerStep {
        func name(_ line: ServerStep.Connection) -> ServerStep.Connection {
            guard let index = index(of: Int(line), at: server) else { preconditionFailure("line \(line) is closed") }
            return ends[index].connection
        }
        return switch step {
        case .sent(let bytes, let line, let dialled): .sent(bytes, name(line), dialled: dialled)
        case .streamed(let bytes, let line): .streamed(bytes, name(line))
        case .received(let count, let line): .received(byteCount: count, name(line))
        case .closed(let line): .closed(name(line))
        default: step
        }
    }
}
