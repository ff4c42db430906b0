import ConclaveCore
import ConclaveSession
import ConclaveWire
import Testing

/// A client leaves a server that hangs, and no other.
struct HungServerTests {
    /// What the servers do.
    private struct Scene {
        var answersHeartbeats = false
        /// After how long the present server answers a check, and the others; `nil` for never.
        var own: Int64?
        var others: Int64? = 1
    }

    private struct Outcome {
        var leftAfter: Int64?
        var next: HostAddress?
        var checks = 0
        var heartbeats = 0
    }

    /// Lets time pass in steps of 10 ms, until the client leaves.
    private func play(_ talk: inout Conversation, _ scene: Scene, for duration: Int64 = 5_000) -> Outcome {
        var (outcome, answers) = (Outcome(), [(at: Int64, id: UInt32)]())
        for time in stride(from: 10, through: duration, by: 10) where outcome.leftAfter == nil {
            talk.pass(10)
            for answer in answers where answer.at <= time { talk.machine.checked(answer.id, now: talk.now) }
            answers.removeAll { $0.at <= time }
            for frame in talk.requests() where frame.xid == ReservedXid.heartbeat {
                outcome.heartbeats += 1
                if scene.answersHeartbeats { talk.refuse(frame.xid, .noNode) }
            }
            for action in talk.actions() {
                switch action {
                case .check(let id, let host):
                    outcome.checks += 1
                    if let delay = host == nil ? scene.own : scene.others { answers.append((time + delay, id)) }
                case .disconnect: outcome.leftAfter = time
                case .resolve(_, let host): outcome.next = host
                default: break
                }
            }
        }
        return outcome
    }

    /// Returns a connected session that has measured the given round-trip time, and its server.
    private func served(_ servers: String = "a:1,b:2,c:3", roundTrip: Int64 = 0, isConclave: Bool = true) throws -> (
        Conversation, HostAddress
    ) {
        var talk = try Conversation(servers)
        talk.start()
        guard case .resolve(let attempt, let host)? = talk.actions().first else { throw CancellationError() }
        talk.machine.resolved(attempt, addresses: 1, now: talk.now)
        talk.openConnection()
        talk.time += roundTrip
        talk.accept()
        try talk.submit(.delete(path: "/a", version: -1))
        talk.time += roundTrip
        talk.reply(try #require(talk.requests().first).xid)
        talk.confirm(isConclave)
        _ = talk.actions()
        return (talk, host)
    }

    @Test("A slow TLS handshake with a running server ends only with the attempt's share of the timeout")
    func slowHandshake() throws {
        var talk = try Conversation("a:1,b:2,c:3") { $0.usesTLS = true }
        talk.establish()
        try talk.submit(.delete(path: "/a", version: -1))
        talk.confirm()
        talk.pass(1_000)
        talk.reconnect()
        #expect(play(&talk, Scene(own: 20)).leftAfter == 3_000)
    }

    @Test(
        "With TLS, a new client leaves a silent server after half a second, whatever its session timeout is",
        arguments: [("a:1,b:2,c:3", 1), ("a:1,b:2,c:3", 2), ("pods:1", 3)], [4_000, 30_000, 100_000] as [Int32])
    func silentAtFirst(servers: (text: String, addresses: Int), timeout: Int32) throws {
        var talk = try Conversation(servers.text) { ($0.usesTLS, $0.timeoutMilliseconds) = (true, timeout) }
        talk.start()
        guard case .resolve(let attempt, _)? = talk.actions().first else { throw CancellationError() }
        talk.machine.resolved(attempt, addresses: servers.addresses, now: talk.now)
        #expect(play(&talk, Scene()).leftAfter == 500)
    }

    @Test("An attempt whose TLS handshake has waited in a queue gets its time anew when the handshake is complete")
    func lateHandshake() throws {
        var talk = try Conversation("a:1,b:2,c:3") { $0.usesTLS = true }
        talk.start()
        guard case .resolve(let attempt, _)? = talk.actions().first else { throw CancellationError() }
        talk.machine.resolved(attempt, addresses: 1, now: talk.now)
        #expect(play(&talk, Scene(own: 20), for: 2_900).leftAfter == nil)
        talk.machine.connected(talk.machine.currentLink, now: talk.now)
        #expect(play(&talk, Scene(own: 20), for: 1_500).leftAfter == nil)
    }

    @Test("With TLS, the client still leaves a server that hangs after the handshake")
    func hangsAfterHandshake() throws {
        var talk = try Conversation("a:1,b:2,c:3") { $0.usesTLS = true }
        talk.establish()
        try talk.submit(.delete(path: "/a", version: -1))
        #expect(play(&talk, Scene()).leftAfter == 1_100)
    }

    @Test("The addresses of one name share the session timeout, so that a dead one cannot use it up")
    func deadAddress() throws {
        var talk = try Conversation("pods:1") { $0.usesTLS = true }
        talk.start()
        guard case .resolve(let attempt, _)? = talk.actions().first else { throw CancellationError() }
        talk.machine.resolved(attempt, addresses: 3, now: talk.now)
        #expect(play(&talk, Scene(others: nil)).leftAfter == 3_000)
    }

    @Test("The client leaves a hung server after 1.1 s, and keeps its session and its hold window")
    func leaves() throws {
        var (talk, hung) = try served()
        let validUntil = talk.machine.validUntil
        let outcome = play(&talk, Scene())
        #expect(outcome.leftAfter == 1_100 && outcome.next != nil && outcome.next != hung)
        #expect(talk.machine.validUntil == validUntil && talk.machine.identity.session == Conversation.session)
    }

    @Test("After leaving a hung server, the client skips that server in the first round of attempts")
    func notFirst() throws {
        var (talk, hung) = try served()
        var tried = [try #require(play(&talk, Scene()).next)]
        for attempt in UInt32(2)...3 {
            talk.machine.resolutionFailed(attempt, reason: "gone", now: talk.now)
            for case .resolve(_, let host) in talk.actions() { tried.append(host) }
        }
        #expect(tried.count == 3 && !tried.contains(hung))
    }

    @Test("A server that answers heartbeats but no pings gets no health checks, and is left at the read timeout")
    func heartbeats() throws {
        var (talk, _) = try served()
        let outcome = play(&talk, Scene(answersHeartbeats: true), for: 7_000)
        #expect(outcome.checks == 0 && outcome.leftAfter == 6_000)
    }

    @Test("The client stays with a busy Apache server that answers health checks, and checks it less and less often")
    func busy() throws {
        var (talk, _) = try served(isConclave: false)
        let outcome = play(&talk, Scene(own: 20))
        #expect(outcome.leftAfter == nil && outcome.checks == 4 && outcome.heartbeats == 1)
    }

    @Test(
        "A silent connection to a Conclave server that answers checks is left after 2 s, except during an upload",
        arguments: [0, 500_000])
    func silentConnection(uploadedBytes: Int) throws {
        var (talk, _) = try served()
        try talk.submit(.setData(path: "/a", data: [UInt8](repeating: 1, count: uploadedBytes), version: -1))
        let left = play(&talk, Scene(own: 20), for: 4_000).leftAfter
        #expect(uploadedBytes == 0 ? (2_000...2_400).contains(left ?? 0) : left == nil)
    }

    @Test("The client stays with a distant server whose health check is slow, although another server is nearer")
    func distant() throws {
        var (talk, _) = try served(roundTrip: 300)
        #expect(play(&talk, Scene(own: 1_200)).leftAfter == nil)
    }

    @Test("The client allows extra time for a health check that is queued behind its own large upload")
    func upload() throws {
        var (talk, _) = try served()
        try talk.submit(.setData(path: "/a", data: [UInt8](repeating: 1, count: 500_000), version: -1))
        #expect(play(&talk, Scene(own: 2_500), for: 4_000).leftAfter == nil)
    }

    @Test(
        "The client stays with its server if all servers answer health checks late or not at all",
        arguments: [nil, 900] as [Int64?])
    func ownFault(_ delay: Int64?) throws {
        var (talk, _) = try served()
        #expect(play(&talk, Scene(own: delay.map { $0 + 300 }, others: delay)).leftAfter == nil)
    }

    @Test("A client with only one server sends neither heartbeats nor health checks")
    func alone() throws {
        var (talk, _) = try served("a:1")
        let outcome = play(&talk, Scene())
        #expect(outcome.checks == 0 && outcome.heartbeats == 0)
    }

    @Test("A stalled handshake is abandoned after 0.5 s if another server answers, and the next one after 1 s")
    func connecting() throws {
        var talk = try Conversation("a:1,b:2,c:3")
        talk.start()
        talk.openConnection()
        #expect(play(&talk, Scene()).leftAfter == 500)
        talk.machine.resolved(2, addresses: 1, now: talk.now)
        talk.openConnection()
        #expect(play(&talk, Scene()).leftAfter == 1_000)
    }
}
