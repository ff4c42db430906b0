import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import Testing

/// Election connections behind proxies, pulses, and what the log says of a server that cannot be reached.
struct ElectionLinkHealthTests: LinksConversation {
    var links: ElectionLinks
    var now = Instant(milliseconds: 5_000)

    init() throws { links = try Self.third(now: now) { $0.settings = MemberSettings() } }

    private mutating func pass(_ milliseconds: Int64) {
        now = now.advanced(byMilliseconds: milliseconds)
        links.tick(now: now)
    }

    private mutating func takeNotes() -> [String] {
        links.takeActions().compactMap { if case .log(let event) = $0 { event.message } else { nil } }
    }

    private mutating func connectToSecond() {
        dialAll()
        links.dialled(link(1), to: server(2), now: now)
        _ = links.takeActions()
    }

    private func pulse(isAnswer: Bool, ago: Int64 = 0, _ settings: MemberSettings = MemberSettings()) -> [UInt8] {
        PeerHeartbeat(
            isAnswer: isAnswer, stamp: now.advanced(byMilliseconds: -ago), hasStarved: false, settings: settings
        )
        .frame
    }

    @Test("A dead server behind a proxy that accepts is dialled once a second and logged twice in five minutes")
    mutating func deadBehindProxy() {
        dialAll()
        let end = now.advanced(byMilliseconds: 300_000)
        var (dials, reachable, notes) = (UInt64(0), 0, [String]())
        while now < end {
            dials += 1
            links.dialled(link(dials), to: server(2), now: now)
            links.closed(link(dials), now: now)
            now = max(now, links.nextDeadline)
            links.tick(now: now)
            for action in links.takeActions() {
                if action == .reachable(server(2), true) { reachable += 1 }
                if case .log(let event) = action { notes.append(event.message) }
            }
        }
        #expect(dials < 310 && reachable == 2)
        let text = "cannot reach server 2 at h2:3882: connections are accepted and then closed"
        #expect(notes == [text, text])
        links.dialled(link(0), to: server(2), now: now)
        receive(notification(1), on: link(0))
        pass(1_000)
        #expect(takeNotes() == ["server 2 is reachable again"])
    }

    @Test("Dial-back requests that were already in transit do not replace the connection to a distant server")
    mutating func lateKnocks() {
        connectToSecond()
        for number in UInt64(2)...10 {
            pass(100)
            if number == 7 { receive(notification(1), on: link(1)) }
            accept(link(number), from: 2)
        }
        #expect(links.link(to: server(2)) == link(1))
        pass(1_000)
        accept(link(11), from: 2)
        #expect(links.link(to: server(2)) == nil)
    }

    @Test("The round-trip time to a peer is the shortest of its recent heartbeats, ignoring impossible timestamps")
    mutating func roundTrip() {
        connectToSecond()
        for ago: Int64 in [900, 300, -50, 310, 1 << 40] { receive(pulse(isAnswer: true, ago: ago), on: link(1)) }
        #expect(links.monitor.roundTripMilliseconds(to: server(2)) == 300)
    }

    @Test("The connection to a peer that stops answering is replaced, and the peer is unreachable until it answers")
    mutating func hungPeer() {
        connectToSecond()
        receive(pulse(isAnswer: false), on: link(1))
        for _ in 0..<2 { pass(2_000) }
        let text = "cannot reach server 2 at h2:3882: it is connected, but does not answer"
        let actions = links.takeActions()
        #expect(actions.contains(.close(link(1))) && actions.contains(.reachable(server(2), false)))
        #expect(actions.contains(.log(ServerEvent(.warning, text))))
        pass(1)
        #expect(links.takeActions().contains { if case .dial(server(2), _) = $0 { true } else { false } })
        links.dialled(link(2), to: server(2), now: now)
        pass(2_000)
        #expect(!links.takeActions().contains(.reachable(server(2), true)))
        receive(pulse(isAnswer: true), on: link(2))
        #expect(links.takeActions().contains(.reachable(server(2), true)))
    }

    @Test("A connection on which a long message arrives slowly is not dropped for its unanswered heartbeats")
    mutating func slowMessage() {
        connectToSecond()
        receive(pulse(isAnswer: false) + [0, 0, 1, 0], on: link(1))
        for _ in 0..<5 {
            pass(2_000)
            receive([0], on: link(1))
        }
        #expect(links.link(to: server(2)) == link(1))
    }

    @Test("A peer that does not support election heartbeats is sent no further ones on the same connection")
    mutating func otherRelease() {
        connectToSecond()
        receive(notification(1), on: link(1))
        _ = links.takeActions()
        for _ in 0..<10 { pass(2_000) }
        #expect(links.takeActions().isEmpty)
    }

    @Test("TLS handshakes on a plaintext election port are logged once as a peer that speaks TLS")
    mutating func tls() {
        for number in UInt64(1)...5 {
            links.accepted(link(number), now: now)
            receive([22, 3, 1, 1, 32, 1, 0, 1, 28, 3, 3], on: link(number))
        }
        #expect(takeNotes().map { $0.contains("speaks TLS") } == [true])
    }

    @Test("A setting that differs between this server and a peer is logged once, with both values")
    mutating func settings() {
        connectToSecond()
        var settings = MemberSettings()
        settings.leaderTimeoutMilliseconds = 4_000
        for _ in 0..<3 { receive(pulse(isAnswer: false, settings), on: link(1)) }
        let notes = takeNotes()
        #expect(notes.count == 1 && notes[0].contains("conclave.leaderTimeout is 4000 ms there and 0 ms here"))
    }

    @Test("A heartbeat frame is rejected if truncated, ignores trailing bytes, and is no valid vote or repair message")
    func codec() throws {
        let frame = pulse(isAnswer: true)
        for end in 4..<frame.count { #expect(throws: DecodingError.self) { try PeerHeartbeat(frame, in: 4..<end) } }
        #expect(try PeerHeartbeat(frame + [1, 2], in: 4..<frame.count + 2).frame == frame)
        var reader = ByteReader(frame, in: 4..<frame.count)
        #expect((try? ElectionNotification(from: &reader)) == nil)
        #expect((try? RepairMessage(frame, in: 4..<frame.count)) == nil)
    }
}
