import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// The state that the planted bugs of servers need.
struct PlantedBugState: Sendable {
    private var count: UInt64 = 0
    /// For each connection, the start of a snapshot, buffered until it includes all sessions. It is empty afterwards.
    private var beginnings: [LinkID: [UInt8]] = [:]
    /// The timeouts that this server has negotiated for its new sessions.
    var negotiated: [SessionID: Int32] = [:]
    /// The packets that a leader holds back while it stores an epoch; `nil` while it stores none.
    var heldPackets: [LinkAction]?
    /// The connect requests that were answered without the machine, which gets them only when the login begins.
    var heldConnects: [ConnectionID: [UInt8]] = [:]
    /// The connections whose connect response from the machine must be dropped.
    var answeredEarly: Set<ConnectionID> = []

    /// Returns `true` on every `calls`-th call.
    mutating func onceIn(_ calls: UInt64) -> Bool {
        count += 1
        return count % calls == 0
    }

    /// Removes the sessions from a snapshot. A snapshot begins with the number of sessions, followed by 8 bytes of id
    /// and 4 bytes of timeout for each.
    mutating func dropSessions(_ bytes: [UInt8], for link: LinkID) -> [UInt8] {
        if beginnings[link]?.isEmpty == true { return bytes }
        let beginning = beginnings[link, default: []] + bytes
        beginnings[link] = beginning
        var reader = ByteReader(beginning)
        guard let count = try? reader.readInt32(), beginning.count >= 4 + 12 * Int(count) else { return [] }
        beginnings[link] = []
        return [0, 0, 0, 0] + beginning[(4 + 12 * Int(count))...]
    }
}

/// Planted bugs of servers that change what is sent.
extension ReplicaServer {
    func tampered(election bytes: [UInt8]) -> [UInt8] {
        if planted == .ignoresOtherDisks, var pulse = try? PeerHeartbeat(bytes, in: bytes.indices.dropFirst(4)) {
            pulse.delays?.syncMilliseconds = 0
            return pulse.frame
        }
        // A vote has the layout length | state | leader | zxid …. Only server 1's votes for itself are changed.
        guard planted == .electsTheStale, id.rawValue == 1, bytes.count >= 24 else { return bytes }
        var reader = ByteReader(bytes, in: 8..<24)
        guard let leader = try? reader.readInt64(), let zxid = try? reader.readInt64(), leader == 1 else {
            return bytes
        }
        var writer = ByteWriter()
        writer.writeRaw(bytes[..<16])
        writer.writeInt64(zxid | 0xFFF_FFFF)
        writer.writeRaw(bytes[24...])
        return writer.bytes
    }

    mutating func tampered(quorum bytes: [UInt8], toLeader: Bool) -> [UInt8] {
        let concerned: Bool
        switch planted {
        case .commitsAtOnce, .changesProposals, .revivesSessions, .keepsMovedSessions, .keepsAfterMissedMoves:
            concerned = !toLeader
        case .forwardsTwice, .electsTheStale, .tellsLongerTimeout, .givesNoSignOfLife: concerned = toLeader
        default: concerned = false
        }
        guard concerned || oldApache != nil else { return bytes }
        var decoder = QuorumPacketDecoder()
        decoder.append(bytes.span)
        var writer = ByteWriter()
        while let packet = try? decoder.next() {
            let packet = oldApache?.sent(packet, passesForSafe: planted == .trustsEveryFollower) ?? packet
            for changed in tampered(packet) { changed.encode(into: &writer) }
        }
        return writer.bytes
    }

    private mutating func tampered(_ packet: QuorumPacket) -> [QuorumPacket] {
        var packet = packet
        switch (planted, packet.kind) {
        case (.commitsAtOnce, .proposal): return [packet, QuorumPacket(.commit, zxid: packet.zxid)]
        case (.commitsAtOnce, .commit): return []
        case (.givesNoSignOfLife, .ping) where packet.zxid == QuorumPacket.noZxid: return []
        case (.changesProposals, .proposal):
            guard plantedBugState.onceIn(50), var body = packet.data, body.count > 40 else { break }
            // Flip a bit of the leader's timestamp, which must be the same on every server.
            body[27] ^= 1
            packet.data = body
        case (.revivesSessions, .revalidate):
            if let data = packet.data, data.count >= 9 { packet.data = Array(data[..<8]) + [1] }
        case (.keepsMovedSessions, .moved), (.keepsAfterMissedMoves, .moved):
            guard var move = try? SessionMove(packet.data) else { break }
            if planted == .keepsMovedSessions { move.session = .none } else { move.hasMissedNone = true }
            packet.data = move.data
        case (.forwardsTwice, .request): if plantedBugState.onceIn(20) { return [packet, packet] }
        case (.tellsLongerTimeout, .request): packet.data = packet.data.map { lowered(request: $0) }
        case (.electsTheStale, .ackEpoch):
            packet.zxid = .zero
            packet.data = [0, 0, 0, 0]
        default: break
        }
        return [packet]
    }

    /// Lowers the timeout in a request for a session, as a leader with a limit of one second would. The layout is
    /// session | cxid | operation | timeout.
    private mutating func lowered(request bytes: [UInt8]) -> [UInt8] {
        var reader = ByteReader(bytes)
        guard let session = try? reader.readInt64(), let header = try? RequestHeader(from: &reader),
            header.operation == .createSession, let timeout = try? reader.readInt32()
        else { return bytes }
        plantedBugState.negotiated[SessionID(rawValue: session)] = timeout
        var writer = ByteWriter()
        writer.writeRaw(bytes[..<16])
        writer.writeInt32(min(timeout, 1_000))
        return writer.bytes
    }

    /// Changes the timeout in a connect response, whose layout is length | version | timeout ….
    mutating func tampered(greeting bytes: [UInt8]) -> [UInt8] {
        guard planted == .tellsLongerTimeout, let session = ConnectResponse(beginning: bytes)?.session,
            let timeout = plantedBugState.negotiated.removeValue(forKey: session)
        else { return bytes }
        var writer = ByteWriter()
        writer.writeRaw(bytes[..<8])
        writer.writeInt32(timeout)
        writer.writeRaw(bytes[12...])
        return writer.bytes
    }

    /// Answers a request to resume a session from the local tree, without restarting the session's timeout.
    /// - Returns: the bytes that the machine gets now.
    mutating func answerEarly(_ bytes: [UInt8], on id: ConnectionID, _ link: Link, _ world: inout World) -> [UInt8] {
        if let held = plantedBugState.heldConnects.removeValue(forKey: id) { return held + bytes }
        var reader = ByteReader(Array(bytes.dropFirst(4)))
        guard awaitingConnectResponse.contains(id), replica?.servingRole.hasQuorum == true,
            let request = try? ConnectRequest(from: &reader), let timeout = replica?.tree.sessions[request.session]
        else { return bytes }
        var writer = ByteWriter()
        writer.writeConnectFrame(
            ConnectResponse(
                timeoutMilliseconds: timeout, session: request.session, password: request.password, readOnly: false))
        world.send(writer.bytes, on: link)
        awaitingConnectResponse.remove(id)
        plantedBugState.heldConnects[id] = bytes
        plantedBugState.answeredEarly.insert(id)
        return []
    }

    /// Removes the connect response from the start of a connection's output.
    func tampered(repeatedGreeting bytes: [UInt8]) -> [UInt8] {
        var reader = ByteReader(bytes)
        return Array(bytes.dropFirst(4 + Int((try? reader.readInt32()) ?? 0)))
    }

    /// Changes a part of a snapshot that is sent to a learner.
    mutating func tampered(snapshot bytes: [UInt8], for link: LinkID) -> [UInt8] {
        switch planted {
        case .losesSnapshotSlice: return plantedBugState.onceIn(3) && bytes != SnapshotEncoder.streamEnd ? [] : bytes
        case .streamsWithoutSessions: return plantedBugState.dropSessions(bytes, for: link)
        default: return bytes
        }
    }

    mutating func tampered(replies bytes: [UInt8]) -> [UInt8] {
        switch planted {
        case .sendsEventsLate, .losesEvents, .namesNewerState: break
        default: return bytes
        }
        var decoder = FrameDecoder()
        decoder.append(bytes.span)
        var (kept, late) = (ByteWriter(), ByteWriter())
        while let frame = try? decoder.nextFrame() {
            var body = Array(decoder.buffer[frame])
            var reader = ByteReader(body)
            let xid = (try? reader.readInt32()) ?? 0
            // The answer to a connect request has no xid; it begins with 0.
            let isEvent = xid == ReservedXid.notification && body.count > 16
            if isEvent, planted == .losesEvents, plantedBugState.onceIn(10) { continue }
            if xid > 0, planted == .namesNewerState, plantedBugState.onceIn(40) { body[11] &+= 1 }
            let isLate = isEvent && planted == .sendsEventsLate
            var writer = ByteWriter()
            writer.writeBuffer(body)
            if isLate { late.writeRaw(writer.bytes) } else { kept.writeRaw(writer.bytes) }
        }
        kept.writeRaw(late.bytes)
        return kept.bytes
    }

    mutating func endSessionEarly(_ world: borrowing World) {
        guard planted == .endsSessionsEarly, plantedBugState.onceIn(20) else { return }
        guard let session = replica?.tree.sessions.keys.min() else { return }
        _ = replica?.expire(session, at: Self.moment(world, planted))
    }
}
