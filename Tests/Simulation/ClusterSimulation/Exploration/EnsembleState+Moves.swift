import ConclaveConsensus
import ConclaveCore
import ConclaveSimulator
import ConclaveWire

/// The moves that are possible in a state.
extension EnsembleState {
    enum Move {
        /// All servers start for the first time.
        case begin
        case deliver(end: Int)
        case store(server: Int)
        case write(server: Int)
        case crash(server: Int)
        case restart(server: Int)
        case breakConnection(end: Int)
        case timeOut(server: Int)
        /// All clocks advance to the next deadline. This is offered when nothing is in flight, but a server that could
        /// serve does not.
        case wait(milliseconds: Int64)
    }

    /// How far a clock jumps in a `timeOut` move. This exceeds both `initLimit` and `syncLimit`.
    private static let jumpMilliseconds = 11 * ClusterOptions.tickMilliseconds
    /// An ensemble counts as stuck if it does not serve although every running server has been up for this long.
    private static let patienceMilliseconds: Int64 = 30_000

    /// A request for a new session, which is the shortest way to cause one transaction.
    private static let request: [UInt8] = {
        var writer = ByteWriter()
        writer.writeConnectFrame(
            ConnectRequest(
                lastZxidSeen: .zero, timeoutMilliseconds: 4_000, session: .none,
                password: [UInt8](repeating: 0, count: 16), readOnly: false))
        return writer.bytes
    }()

    /// The moves that happen without a client and without a fault.
    private var dueMoves: [Move] {
        let running = servers.indices.filter(isUp)
        var moves = ends.indices.filter { !ends[$0].inbox.isEmpty }.map(Move.deliver)
        moves += running.filter { self[$0].bench.storageOrders > 0 }.map(Move.store)
        if moves.isEmpty, !running.allSatisfy(serves), running.count == servers.count || model.quorums.agree(votes),
            let rest = running.compactMap({ self[$0].bench.restMilliseconds }).min()
        {
            moves.append(.wait(milliseconds: max(1, rest)))
        }
        return moves
    }

    var moves: [Move] {
        guard self[0].bench.starts > 0 else { return [.begin] }
        let running = servers.indices.filter(isUp)
        var moves = dueMoves + servers.indices.filter { !isUp($0) }.map(Move.restart)
        if left.writes > 0 {
            moves += running.filter { serves($0) && model.servers[$0].state == .leading }.map(Move.write)
        }
        if left.crashes > 0 { moves += running.map(Move.crash) }
        if left.timeouts > 0 { moves += running.map(Move.timeOut) }
        if left.breaks > 0 { moves += ends.indices.filter { mayBreak(ends[$0]) }.map(Move.breakConnection) }
        return moves
    }

    /// A server that is still empty keeps out of elections once others have a history.
    private func votes(_ server: Int) -> Bool {
        isUp(server)
            && (model.servers[server].disk.currentEpoch > 0 || model.servers.allSatisfy { $0.disk.currentEpoch == 0 })
    }

    private func serves(_ server: Int) -> Bool { model.servers[server].zabState == .broadcast }

    /// Whether a break is offered at this end. Each connection is offered only once: at its lower-numbered server or,
    /// if it is already closing, at the end that still has bytes to lose.
    private func mayBreak(_ end: End) -> Bool {
        (left.ordersVotes || !end.carriesVotes) && (end.isEnding ? end.inbox.count > 1 : end.server < end.peer)
    }

    mutating func make(_ move: Move) throws(Rejection) {
        switch move {
        case .begin:
            for server in servers.indices { try tell(server, .start) }
            while left.beginsServing, let move = dueMoves.first { try make(move) }
        case .deliver(let end): try deliver(to: end)
        case .store(let server):
            try tell(server, .store)
            try require(
                model.servers[server].disk.currentEpoch <= epochLimit, "Progress", "more epochs than the faults explain"
            )
        case .restart(let server): try tell(server, .start)
        case .write(let server):
            left.writes -= 1
            try tell(server, .visited(Self.request))
        case .crash(let server):
            left.crashes -= 1
            try tell(server, .crash)
        case .timeOut(let server):
            left.timeouts -= 1
            try tell(server, .pass(milliseconds: Self.jumpMilliseconds))
        case .breakConnection(let end):
            left.breaks -= 1
            for index in ends.indices where ends[index].connection == ends[end].connection { ends[index].inbox = [[]] }
        case .wait(let milliseconds):
            let running = servers.indices.filter(isUp)
            try require(
                running.contains { self[$0].bench.uptimeMilliseconds < Self.patienceMilliseconds }, "Progress",
                "a quorum is running, and not all of it comes to serve")
            for server in running { try tell(server, .pass(milliseconds: milliseconds)) }
        }
        while !left.ordersVotes, let end = ends.firstIndex(where: { $0.carriesVotes && !$0.inbox.isEmpty }) {
            try deliver(to: end)
        }
    }

    /// Describes a move from this state in words.
    func describe(_ move: Move) -> String {
        switch move {
        case .begin: left.beginsServing ? "all servers start and come to serve" : "all servers start"
        case .deliver(let end): "S\(ends[end].server + 1) gets from S\(ends[end].peer + 1): \(ends[end].nextInWords)"
        case .store(let server): "the disk of S\(server + 1) carries out an order"
        case .write(let server): "a client of S\(server + 1) writes"
        case .crash(let server): "S\(server + 1) loses power"
        case .restart(let server): "S\(server + 1) starts"
        case .breakConnection(let end): "a connection of S\(ends[end].server + 1) and S\(ends[end].peer + 1) breaks"
        case .timeOut(let server): "S\(server + 1) times out"
        case .wait(let milliseconds): "\(milliseconds) ms pass"
        }
    }
}

extension EnsembleState.End {
    fileprivate var nextInWords: String {
        guard let bytes = inbox.first, !bytes.isEmpty else { return "the end of a connection" }
        if carriesVotes { return "a message of the election" }
        var (decoder, packets) = (QuorumPacketDecoder(), [String]())
        decoder.append(bytes.span)
        // Bytes that do not decode as a packet are part of a snapshot.
        while let packet = try? decoder.next() {
            packets.append(packet.zxid < .zero ? "\(packet.kind)" : "\(packet.kind) \(packet.zxid)")
        }
        return decoder.pendingBytes > 0 ? "a part of a snapshot" : packets.joined(separator: ", ")
    }
}
