import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// The server's connections to other servers and to clients.
extension ReplicaServer {
    package mutating func dialled(_ link: Link, world: inout World) {
        let id = LinkID(rawValue: link.rawValue)
        guard let peer = peers[id], let server = peer.dialled else { return }
        if peer.isToLeader {
            acknowledging = QuorumPacketDecoder()
            oldApache?.dialledLeader()
        }
        replica?.handle(.dialled(peer.port, server, id), at: Self.moment(world, planted))
        work(&world)
    }

    package mutating func dialFailed(_ link: Link, world: inout World) {
        guard let peer = peers.removeValue(forKey: LinkID(rawValue: link.rawValue)), let server = peer.dialled else {
            return
        }
        // The bug: the machine is not told of the failure, and keeps waiting.
        if planted != .givesUpDialling || peer.port != .election {
            replica?.handle(.dialFailed(peer.port, server, reason: "no answer"), at: Self.moment(world, planted))
        }
        work(&world)
    }

    package mutating func accepted(_ link: Link, on port: Port, world: inout World) {
        let id = LinkID(rawValue: link.rawValue)
        if let port = PeerPort(port) {
            peers[id] = Peer(link: link, port: port)
            replica?.handle(.accepted(id, port), at: Self.moment(world, planted))
        } else if let connection = replica?.connectionOpened(
            peer: "client:\(link.rawValue)", peerAddress: "client", at: Self.moment(world, planted))
        {
            clients[connection] = link
            connections[link] = connection
            awaitingConnectResponse.insert(connection)
        }
        work(&world)
    }

    package mutating func received(_ bytes: Span<UInt8>, on link: Link, world: inout World) {
        tap(received: bytes, on: link, &world)
        let id = LinkID(rawValue: link.rawValue)
        if let connection = connections[link], planted == .answersWithoutExtending {
            let bytes = answerEarly((0..<bytes.count).map { bytes[$0] }, on: connection, link, &world)
            replica?.received(bytes.span, on: connection, at: Self.moment(world, planted))
        } else if let connection = connections[link] {
            replica?.received(bytes, on: connection, at: Self.moment(world, planted))
        } else if let peer = peers[id], peer.isToLeader, oldApache != nil {
            let bytes = storeEpochEarly((0..<bytes.count).map { bytes[$0] }, &world)
            replica?.received(bytes.span, on: id, peer.port, at: Self.moment(world, planted))
        } else if let port = peers[id]?.port {
            replica?.received(bytes, on: id, port, at: Self.moment(world, planted))
        }
        work(&world)
    }

    package mutating func closed(_ link: Link, world: inout World) {
        let id = LinkID(rawValue: link.rawValue)
        if let connection = connections.removeValue(forKey: link) {
            clients[connection] = nil
            awaitingConnectResponse.remove(connection)
            blocked.removeAll { $0 == connection }
            replica?.handle(finishesInput ? .inputEnded : .closed, on: connection, at: Self.moment(world, planted))
        } else if let peer = peers.removeValue(forKey: id) {
            tap(closed: peer, &world)
            replica?.handle(.closed(id, peer.port), at: Self.moment(world, planted))
        }
        work(&world)
    }

    package mutating func drained(_ link: Link, world: inout World) {
        let id = LinkID(rawValue: link.rawValue)
        if let connection = connections[link] {
            blocked.removeAll { $0 == connection }
            flush(connection, &world)
        } else if let port = peers[id]?.port {
            replica?.handle(.drained(id, port), at: Self.moment(world, planted))
        }
        work(&world)
    }

    // MARK: Other servers

    mutating func perform(_ action: LinkAction, _ world: inout World) {
        switch action {
        case .dial(let port, let server, let addresses):
            guard roster == nil || !addresses.isEmpty else {
                replica?.handle(.dialFailed(port, server, reason: "no address"), at: Self.moment(world, planted))
                return
            }
            let host = roster == nil ? Int(server.rawValue) - 1 : Rollout.Name(addresses[0].host).host
            let link = world.dial(host, port.port)
            peers[LinkID(rawValue: link.rawValue)] = Peer(link: link, port: port, dialled: server)
        case .send(let id, let bytes), .sendLater(let id, let bytes):
            guard let peer = peers[id] else { return }
            if peer.port == .quorum, plantedBugState.heldPackets?.append(action) != nil { return }
            if peer.isToLeader { observeAcknowledgements(bytes, &world) }
            let isElection = peer.port == .election
            send(
                isElection ? tampered(election: bytes) : tampered(quorum: bytes, toLeader: peer.isToLeader), id, peer,
                &world)
        case .stream(let id, let bytes):
            if let peer = peers[id] { send(tampered(snapshot: bytes, for: id), id, peer, isSnapshot: true, &world) }
        case .close(let id, let reason):
            world.note("closes \(id): \(reason)")
            if triesLimits, reason.hasPrefix(LinkCloseReason.badPacket("").description) {
                world.fail(Self.fits, reason)
            }
            if let peer = peers[id] { tap(closed: peer, &world) }
            if let peer = peers.removeValue(forKey: id) { world.close(peer.link) }
        case .setReading(let id, let isReading): if let peer = peers[id] { world.setReading(isReading, on: peer.link) }
        }
    }

    private mutating func send(
        _ bytes: [UInt8], _ id: LinkID, _ peer: Peer, isSnapshot: Bool = false, _ world: inout World
    ) {
        tap(sent: bytes, to: peer, isSnapshot: isSnapshot, &world)
        world.send(bytes, on: peer.link)
        // A link without room reports in `drained(_:world:)`. Any other reports only what a driver must report.
        if world.hasRoom(peer.link), isSnapshot || bytes.count >= cluster.burstBytes {
            replica?.handle(.drained(id, peer.port), at: Self.moment(world, planted))
        }
    }

    // MARK: Clients

    /// Sends the machine's output to the clients, and carries out its actions on their connections.
    mutating func serveClients(_ world: inout World) {
        hasClientWork = false
        performClientActions(&world)
        while case let flushable = take({ exchange(&$0.flushable, with: []) }), !flushable.isEmpty {
            for (index, connection) in flushable.enumerated() where !flushable[..<index].contains(connection) {
                flush(connection, &world)
            }
            performClientActions(&world)
            // Any work that this has caused is left to the next turn.
            hasClientWork = true
        }
    }

    private mutating func performClientActions(_ world: inout World) {
        while case let actions = take({ exchange(&$0.clients, with: []) }), !actions.isEmpty {
            hasClientWork = true
            for action in actions {
                switch action {
                case .close(let connection, let reason):
                    guard let link = clients.removeValue(forKey: connection) else {
                        if finishesInput { replica?.handle(.closed, on: connection, at: Self.moment(world, planted)) }
                        continue
                    }
                    world.note("closes \(link): \(reason)")
                    sendOutput(of: connection, on: link, &world)
                    world.close(link)
                    connections[link] = nil
                    awaitingConnectResponse.remove(connection)
                    blocked.removeAll { $0 == connection }
                    replica?.handle(.closed, on: connection, at: Self.moment(world, planted))
                case .command(_, let connection):
                    guard let link = clients[connection] else { continue }
                    world.send(Array("rw".utf8), on: link)
                    replica?.handle(.answered(""), on: connection, at: Self.moment(world, planted))
                case .pauseReading, .resumeReading, .judgeKerberos: break
                case .log(let event): observe(event, &world)
                }
            }
        }
    }

    private mutating func flush(_ connection: ConnectionID, _ world: inout World) {
        guard let link = clients[connection], !blocked.contains(connection) else { return }
        guard world.hasRoom(link) else { return blocked.append(connection) }
        sendOutput(of: connection, on: link, &world)
        replica?.handle(.drained, on: connection, at: Self.moment(world, planted))
    }

    private mutating func sendOutput(of connection: ConnectionID, on link: Link, _ world: inout World) {
        var output: [UInt8] = []
        replica?.flush(connection) { bytes, _ in output += bytes }
        world.tap(.answered(output, link.connection))
        guard !output.isEmpty else { return }
        if plantedBugState.answeredEarly.remove(connection) != nil {
            output = tampered(repeatedGreeting: output)
        } else if awaitingConnectResponse.remove(connection) != nil {
            judge(greeting: output, &world)
            output = tampered(greeting: output)
        }
        world.send(tampered(replies: output), on: link)
    }

    private func judge(greeting bytes: [UInt8], _ world: inout World) {
        guard let told = ConnectResponse(beginning: bytes), let kept = replica?.tree.sessions[told.session],
            told.timeoutMilliseconds != kept
        else { return }
        world.fail(
            "a client is told the timeout of its session",
            "session \(told.session) has \(kept) ms, its client was told \(told.timeoutMilliseconds) ms")
    }
}

extension ConnectResponse {
    /// Parses the connect response from the first bytes that a server sends on a connection.
    init?(beginning bytes: [UInt8]) {
        var decoder = FrameDecoder()
        decoder.append(bytes.span)
        guard let frame = try? decoder.nextFrame() else { return nil }
        var reader = ByteReader(decoder.buffer, in: frame)
        try? self.init(from: &reader)
    }
}

extension PeerPort {
    /// Returns `nil` for the client port.
    fileprivate init?(_ port: Port) {
        switch port {
        case .client: return nil
        case .election: self = .election
        case .quorum: self = .quorum
        case .observers: self = .observers
        }
    }

    fileprivate var port: Port {
        switch self {
        case .election: .election
        case .quorum: .quorum
        case .observers: .observers
        }
    }
}
