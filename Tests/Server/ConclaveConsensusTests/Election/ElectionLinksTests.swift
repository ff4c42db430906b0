import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import Testing

/// Which server dials which peer on the election port, and which of two connections is kept.
struct ElectionLinksTests: LinksConversation {
    var links: ElectionLinks
    var now = Instant(milliseconds: 5_000)

    init() throws { links = try Self.third(now: now) }

    // MARK: Dialling

    @Test("At startup a server dials the election port of every other voter, and of no observer")
    mutating func dialsVoters() {
        #expect(links.nextDeadline == now)
        links.tick(now: now)
        #expect(
            links.takeActions()
                == [1, 2, 4, 5].map { .dial(server($0), [PeerAddress(host: "h\($0)", port: 3_880 + Int($0))]) })
        #expect(links.nextDeadline == .distantFuture)
    }

    @Test("An election connection dialled to a smaller server id starts with the handshake and is kept")
    mutating func keepsSmaller() {
        dialAll()
        links.dialled(link(1), to: server(2), now: now)
        #expect(links.takeActions() == [.send(link(1), handshake(3, "h3:3883")), .reachable(server(2), true)])
    }

    @Test("A connection dialled to a greater server id is closed after the handshake and retried after 50 ms")
    mutating func knocks() {
        dialAll()
        links.dialled(link(1), to: server(4), now: now)
        #expect(links.takeActions() == [.send(link(1), handshake(3, "h3:3883")), .close(link(1))])
        #expect(links.nextDeadline == now.advanced(byMilliseconds: 50))
        now = links.nextDeadline
        links.tick(now: now)
        #expect(links.takeActions().count == 1)
    }

    @Test("A dialled connection is closed without a handshake if the peer with the greater id connected meanwhile")
    mutating func crossedKnock() {
        dialAll()
        accept(link(7), from: 4)
        _ = links.takeActions()
        links.dialled(link(1), to: server(4), now: now)
        #expect(links.takeActions() == [.close(link(1))])
    }

    @Test("Failed election dials are retried with a backoff from 10 ms to one second, and logged once")
    mutating func retries() {
        dialAll()
        var waits: [Int64] = []
        for round in 0..<10 {
            links.dialFailed(server(2), reason: "refused", now: now)
            // The tenth comes after 3.3 s.
            let note = ServerEvent(.warning, "cannot reach server 2 at h2:3882: refused")
            #expect(
                links.takeActions() == (round == 0 ? [.reachable(server(2), false)] : round == 9 ? [.log(note)] : []))
            waits.append(links.nextDeadline.milliseconds(since: now))
            now = links.nextDeadline
            links.tick(now: now)
            #expect(links.takeActions().count == 1)
        }
        #expect(waits == [10, 20, 40, 80, 160, 320, 640, 1_000, 1_000, 1_000])
    }

    @Test("A lost election connection is redialled at once by the greater id, and after 50 ms by the smaller")
    mutating func redials() {
        dialAll()
        links.dialled(link(1), to: server(2), now: now)
        links.dialFailed(server(4), reason: "refused", now: now)
        accept(link(2), from: 4)
        _ = links.takeActions()
        links.closed(link(1), now: now)
        #expect(links.takeActions() == [.reachable(server(2), false)])
        #expect(links.nextDeadline == now)
        links.tick(now: now)
        #expect(links.takeActions() == [.dial(server(2), [PeerAddress(host: "h2", port: 3_882)])])
        links.closed(link(2), now: now)
        #expect(links.nextDeadline == now.advanced(byMilliseconds: 50))
    }

    @Test("connectAll immediately redials the voters whose dials had failed, but not a connected voter")
    mutating func connectAll() {
        dialAll()
        links.dialled(link(1), to: server(2), now: now)
        for id in [1, 4] as [Int64] { links.dialFailed(server(id), reason: "refused", now: now) }
        _ = links.takeActions()
        links.connectAll(now: now)
        let dialled = links.takeActions().map { if case .dial(let id, _) = $0 { id.rawValue } else { -1 as Int64 } }
        #expect(dialled == [1, 4])
    }

    // MARK: Accepting

    @Test("An election connection from a greater server id is kept and replaces the older connection")
    mutating func keepsGreater() {
        dialAll()
        accept(link(1), from: 5)
        #expect(links.takeActions() == [.reachable(server(5), true)])
        accept(link(2), from: 5)
        #expect(links.takeActions() == [.close(link(1))])
        receive(notification(1), on: link(1))
        #expect(links.takeActions().isEmpty)
        receive(notification(1), on: link(2))
        #expect(links.takeActions() == [.message(vote(1), from: server(5))])
    }

    @Test("A connection from a smaller server id is closed and dialled back at its listed and announced addresses")
    mutating func dialsBack() {
        links.dialFailed(server(2), reason: "refused", now: now)
        _ = links.takeActions()
        accept(link(1), from: 2, "10.0.0.2:9")
        #expect(
            links.takeActions() == [
                .close(link(1)),
                .dial(
                    server(2), [PeerAddress(host: "h2", port: 3_882), PeerAddress(host: "10.0.0.2", port: 9)]),
            ])
        accept(link(2), from: 2)
        #expect(links.takeActions() == [.close(link(2))])
    }

    @Test("A dial-back request replaces an existing election connection, unless that connection is brand new")
    mutating func staleConnections() {
        dialAll()
        links.dialled(link(1), to: server(2), now: now)
        receive(notification(1), on: link(1))
        _ = links.takeActions()
        accept(link(2), from: 2, "0.0.0.0:3882")
        #expect(links.takeActions() == [.close(link(2))])
        now = now.advanced(byMilliseconds: 200)
        accept(link(3), from: 2, "0.0.0.0:3882")
        #expect(
            links.takeActions() == [
                .close(link(3)), .close(link(1)), .reachable(server(2), false),
                .dial(server(2), [PeerAddress(host: "h2", port: 3_882)]),
            ])
    }

    @Test("An election connection from a peer that claims this server's id is closed")
    mutating func ownID() {
        accept(link(1), from: 3)
        let actions = links.takeActions()
        #expect(actions.last == .close(link(1)))
        #expect(actions.count == 2)
    }

    @Test("An unlisted server can be sent votes, and is dialled back at its announced address if its id is smaller")
    mutating func strangers() {
        accept(link(1), from: 2_000, "10.0.0.9:5")
        #expect(links.takeActions() == [.reachable(server(2_000), true)])
        links.send(vote(1), to: server(2_000), now: now)
        #expect(links.takeActions() == [.send(link(1), notification(1))])
        accept(link(2), from: 0, "10.0.0.8:5")
        #expect(
            links.takeActions() == [.close(link(2)), .dial(server(0), [PeerAddress(host: "10.0.0.8", port: 5)])])
        // One that says nothing about where it listens cannot be dialled.
        accept(link(3), from: -1, "0.0.0.0:5")
        #expect(links.takeActions() == [.close(link(3))])
    }

    @Test("Anonymous observers get distinct negative ids and keep their election connections")
    mutating func anonymous() {
        accept(link(1), from: .max)
        accept(link(2), from: .max)
        #expect(links.takeActions() == [.reachable(server(-1), true), .reachable(server(-2), true)])
    }

    @Test("A disconnected observer is dialled only if a message waits for it and its id is smaller")
    mutating func observers() throws {
        accept(link(1), from: 9)
        _ = links.takeActions()
        links.closed(link(1), now: now)
        links.send(vote(1), to: server(9), now: now)
        #expect(links.takeActions() == [.reachable(server(9), false)])
        links.reconfigured(
            try EnsembleConfiguration(text: "server.3=h3:1:2\nserver.2=h2:1:2:observer"), pending: nil, now: now)
        links.send(vote(1), to: server(2), now: now)
        #expect(links.takeActions() == [.dial(server(2), [PeerAddress(host: "h2", port: 2)])])
    }
}
