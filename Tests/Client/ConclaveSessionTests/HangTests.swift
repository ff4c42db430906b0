import ConclaveCore
import ConclaveSession
import ConclaveWire
import Testing

/// A client leaves a server that hangs, and no other.
struct HangTests {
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

    /// Has had an answer that took so long.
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

    @Test("A server that hangs is left after 1.1 s, with the session and the hold window")
    func leaves() throws {
        var (talk, hung) = try served()
        let validUntil = talk.machine.validUntil
        let outcome = play(&talk, Scene())
        #expect(outcome.leftAfter == 1_100 && outcome.next != nil && outcome.next != hung)
        #expect(talk.machine.validUntil == validUntil && talk.machine.identity.session == Conversation.session)
    }

    @Test("It has no turn in the first round of the search")
    func notFirst() throws {
        var (talk, hung) = try served()
        var tried = [try #require(play(&talk, Scene()).next)]
        for attempt in UInt32(2)...3 {
            talk.machine.resolutionFailed(attempt, reason: "gone", now: talk.now)
            for case .resolve(_, let host) in talk.actions() { tried.append(host) }
        }
        #expect(tried.count == 3 && !tried.contains(hung))
    }

    @Test("A server that answers heartbeats is not checked, but they do not make up for a ping's answer")
    func heartbeats() throws {
        var (talk, _) = try served()
        let outcome = play(&talk, Scene(answersHeartbeats: true), for: 7_000)
        #expect(outcome.checks == 0 && outcome.leftAfter == 6_000)
    }

    @Test("A busy server that answers in order stays, and is checked ever more seldom")
    func busy() throws {
        var (talk, _) = try served(isConclave: false)
        let outcome = play(&talk, Scene(own: 20))
        #expect(outcome.leftAfter == nil && outcome.checks == 4 && outcome.heartbeats == 1)
    }

    @Test(
        "A silent connection to a Conclave server that answers checks is left after about 2 s, unless it is uploading",
        arguments: [0, 500_000])
    func silentConnection(uploadedBytes: Int) throws {
        var (talk, _) = try served()
        try talk.submit(.setData(path: "/a", data: [UInt8](repeating: 1, count: uploadedBytes), version: -1))
        let left = play(&talk, Scene(own: 20), for: 4_000).leftAfter
        #expect(uploadedBytes == 0 ? (2_000...2_400).contains(left ?? 0) : left == nil)
    }

    @Test("A distant server has time for its answer, although another is near")
    func distant() throws {
        var (talk, _) = try served(roundTrip: 300)
        #expect(play(&talk, Scene(own: 1_200)).leftAfter == nil)
    }

    @Test("A check that waits behind the client's own upload has the time for that")
    func upload() throws {
        var (talk, _) = try served()
        try talk.submit(.setData(path: "/a", data: [UInt8](repeating: 1, count: 500_000), version: -1))
        #expect(play(&talk, Scene(own: 2_500), for: 4_000).leftAfter == nil)
    }

    @Test("A client that reaches nobody, or everybody late, stays", arguments: [nil, 900] as [Int64?])
    func ownFault(_ delay: Int64?) throws {
        var (talk, _) = try served()
        #expect(play(&talk, Scene(own: delay.map { $0 + 300 }, others: delay)).leftAfter == nil)
    }

    @Test("A client with one server sends neither heartbeats nor checks")
    func alone() throws {
        var (talk, _) = try served("a:1")
        let outcome = play(&talk, Scene())
        #expect(outcome.checks == 0 && outcome.heartbeats == 0)
    }

    @Test("Connecting goes on to a server that answers after half a second, and gives each next one twice the time")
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
