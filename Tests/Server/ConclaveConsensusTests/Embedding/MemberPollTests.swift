import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import Testing

@Suite("Polls and votes in an embedded ensemble")
struct MemberPollTests {
    private typealias E = Embedded

    private let (own, other): (MemberReport, MemberReport)

    init() throws {
        let list = try E.list("ab-d", version: 9, retired: 3)
        (own, other) = (E.report(1, "a", wants: "abd", list), E.report(2, "b", wants: "abde", list))
    }

    /// Begins a round that asks the host b, and returns the token of the dial if there is one.
    private func round(_ poll: inout MemberPoll) -> ServerID? {
        poll.beginRound(asking: [E.entry("b")])
        for case .dial(.election, let token, [PeerAddress(host: "b", port: 2183)]) in poll.takeActions() {
            return token
        }
        return nil
    }

    /// Returns a poll that has the answer of the host b, and has asked it again on link 2.
    private func askedAgain() throws -> MemberPoll {
        var poll = MemberPoll()
        poll.dialled(try #require(round(&poll)), LinkID(rawValue: 1), own: own)
        for byte in other.frame { poll.received([byte].span, on: LinkID(rawValue: 1)) }
        #expect(poll.takeActions().last == .close(LinkID(rawValue: 1), "the poll has ended"))
        poll.dialled(try #require(round(&poll)), LinkID(rawValue: 2), own: own)
        #expect(poll.answers == [.init(other, at: E.entry("b"))])
        return poll
    }

    @Test(
        "A member's poll answer is dropped when the next poll of that member fails or is not made",
        arguments: ["closed", "garbage", "not asked"])
    func failure(how: String) throws {
        var poll = try askedAgain()
        let garbage: [UInt8] = [0, 0, 0, 1, 0]
        switch how {
        case "closed": poll.closed(LinkID(rawValue: 2))
        case "garbage": poll.received(garbage.span, on: LinkID(rawValue: 2))
        default: poll.beginRound(asking: [])
        }
        #expect(poll.answers.isEmpty && !poll.owns(LinkID(rawValue: 2)))
    }

    @Test("A silent member's last poll answer is kept for a limited number of rounds, and then it is redialled")
    func silence() throws {
        var poll = try askedAgain()
        for _ in 1..<MemberPoll.patienceRounds { #expect(round(&poll) == nil && poll.answers.count == 1) }
        #expect(round(&poll) != nil && poll.answers.isEmpty)
    }

    @Test("A member poll has at most one dial in progress per address, however long the dial takes")
    func slowDial() throws {
        var poll = MemberPoll()
        let token = try #require(round(&poll))
        for _ in 0...MemberPoll.patienceRounds { #expect(round(&poll) == nil) }
        poll.dialFailed(token)
        #expect(MemberPoll.isToken(try #require(round(&poll))))
    }

    @Test("Only an embedded server accepts a member poll on its election port", arguments: [true, false])
    func question(isEmbedded: Bool) throws {
        var (poll, options) = (MemberPoll(), EnsembleOptions(myID: other.server.id))
        options.membership = isEmbedded ? .embedded : .dynamic
        var links = ElectionLinks(options: options, configuration: other.list, now: .start)
        poll.dialled(try #require(round(&poll)), LinkID(rawValue: 1), own: own)
        links.accepted(LinkID(rawValue: 1), now: .start)
        for case .send(let link, let bytes) in poll.takeActions() { links.received(bytes.span, on: link, now: .start) }
        #expect(links.takeActions().contains(.polled(own, on: LinkID(rawValue: 1))) == isEmbedded)
    }

    @Test("A member report is rejected if truncated or too long, and extra trailing bytes are ignored")
    func lengths() throws {
        let frame = other.frame
        for end in 4..<frame.count { #expect(throws: DecodingError.self) { try MemberReport(frame, in: 4..<end) } }
        let padded = frame + [UInt8](repeating: 1, count: MemberReport.maximumBytes)
        #expect(try MemberReport(padded, in: 4..<4 + MemberReport.maximumBytes) == other)
        #expect(throws: DecodingError.self) { try MemberReport(padded, in: 4..<5 + MemberReport.maximumBytes) }
    }

    @Test("A corrupted member report is either rejected, or can be evaluated and encoded again")
    func fuzz() throws {
        var (random, accepted) = (SeededRandom(seed: 67), 0)
        for _ in 0..<3_000 {
            let bytes = E.mutated(other.frame, using: &random)
            guard let report = try? MemberReport(bytes, in: 4..<bytes.count) else { continue }
            accepted += 1
            let answers = [MemberSurvey.Answer(report, at: E.entry("b"))]
            let survey = MemberSurvey(own: own, desired: E.desired("abde", own: "a"), answers: answers)
            #expect(survey.change(synced: own.list.voters) != .none)
            #expect(try MemberReport(report.frame, in: 4..<report.frame.count) == report)
        }
        #expect((100..<2_900).contains(accepted))
    }

    @Test(
        "An embedded server counts only votes that carry its current or its pending member list",
        arguments: [("abc", 0, true), ("abcd", 9, true), ("xbc", 0, false), ("abce", 12, false)]
            as [(String, Int64, Bool)])
    func votes(hosts: String, version: Int64, counts: Bool) throws {
        var options = EnsembleOptions(myID: ServerID(rawValue: 1))
        options.membership = .embedded
        var machine = ElectionMachine(
            options: options, configuration: try E.list("abc"), pending: try E.list("abcd", version: 9))
        machine.start(zxid: .zero, currentEpoch: 1, now: .start)
        let text = Array(try E.list(hosts, version: version).text.utf8)
        for sender: Int64 in [2, 3, 4, 2, 3] {
            let vote = ElectionNotification(
                state: sender == 3 ? .leading : .following, leader: ServerID(rawValue: 3), zxid: .zero, round: 1,
                peerEpoch: 1, configuration: text)
            machine.received(vote, from: ServerID(rawValue: sender), now: .start)
        }
        #expect((machine.leader != nil) == counts)
    }
}
