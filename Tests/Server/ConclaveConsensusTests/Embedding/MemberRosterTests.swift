import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import Testing

@Suite("The roster of an embedded replica")
struct MemberRosterTests {
    private typealias E = Embedded

    private func server(_ start: MemberRoster.Start) -> EnsembleMember? {
        if case .server(let server, _) = start { server } else { nil }
    }

    /// Returns the file that release a745ac62 writes.
    private func earlier(_ hosts: String) throws -> MemberRoster { try MemberRoster(text: E.list(hosts).text) }

    @Test("The members of a new ensemble are numbered in the order of their entries")
    func first() throws {
        #expect(E.desired("cab").firstList == (try E.list("abc")))
        #expect(server(MemberRoster.start(E.desired("cab", own: "c"), stored: nil)) == E.member(3, "c"))
        #expect(MemberRoster.start(E.desired("cab"), stored: nil) == .client)
    }

    @Test("The stored member list applies once the server has joined; until then the desired members replace it")
    func storedListRules() throws {
        let (desired, stored) = (E.desired("abcd", own: "b"), try earlier("bcd"))
        let joined = MemberRoster(stored.list, server: E.member(1, "b"))
        #expect(MemberRoster.start(desired, stored: stored, hasJoined: true) == .server(E.member(1, "b"), joined))
        #expect(server(MemberRoster.start(desired, stored: stored)) == E.member(2, "b"))
    }

    @Test("A member that is renamed or no longer desired runs under its stored id")
    func storedID() throws {
        let stored = MemberRoster(try E.list("abc"), server: E.member(3, "c"))
        #expect(server(MemberRoster.start(E.desired("abz", own: "z"), stored: stored)) == E.member(3, "z"))
        #expect(server(MemberRoster.start(E.desired("abz"), stored: stored)) == E.member(3, "c"))
        let start = { MemberRoster.start(E.desired("abz"), stored: try earlier("abc"), hasJoined: true, owner: $0) }
        #expect(server(try start(ServerID(rawValue: 3))) == E.member(3, "c"))
        #expect(try start(nil) == .refused(owner: nil))
    }

    @Test(
        "A desired member's data directory is refused to a replica that starts as a new member or as a client",
        arguments: ["d", nil])
    func refusal(own: Character?) throws {
        let stored = MemberRoster(try E.list("abc"), server: E.member(3, "c"))
        #expect(MemberRoster.start(E.desired("abcd", own: own), stored: stored) == .refused(owner: E.entry("c")))
    }

    @Test("A replica that has left the ensemble starts as a client, or as a new member above all retired ids")
    func afterLeaving() throws {
        let stored = MemberRoster(try E.list("abc", version: 9, retired: 5), server: nil)
        #expect(MemberRoster.start(E.desired("abc"), stored: stored) == .client)
        #expect(server(MemberRoster.start(E.desired("abcde", own: "e"), stored: stored)) == E.member(7, "e"))
    }

    @Test("A new server id skips values whose low byte another member or TTL nodes already use in session ids")
    func sessionBytes() throws {
        let newcomers = E.desired("abcdef").newcomers(to: try E.list("abc", retired: 253))
        #expect(newcomers.map(\.id.rawValue) == [254, 256, 260])
    }

    @Test("The roster drops its pending member list when the list is committed or abandoned", arguments: [true, false])
    func pending(isCommitted: Bool) throws {
        let (old, new) = (try E.list("abc"), try E.list("abcd", version: 9))
        var roster = MemberRoster(old, pending: new, server: E.member(1, "a"))
        #expect(roster.pending == new)
        if isCommitted { roster.adopt(new) } else { roster.expect(old) }
        #expect(roster == MemberRoster(isCommitted ? new : old, server: E.member(1, "a")))
    }

    private func samples() throws -> [MemberRoster] {
        let (list, next) = (try E.list("ab-d", version: 9, retired: 3), try E.list("a--de", version: 12, retired: 3))
        let server = EnsembleMember(id: ServerID(rawValue: 5), entry: PeerAddress(host: "fd00::10", port: 65_533))
        return [try earlier("abc"), MemberRoster(list, server: nil), MemberRoster(list, pending: next, server: server)]
    }

    @Test("A roster round-trips through its file, which also parses as a plain configuration of the current members")
    func file() throws {
        for roster in try samples() {
            #expect(try MemberRoster(text: roster.text) == roster)
            #expect(try EnsembleConfiguration(text: roster.text) == roster.list)
        }
    }

    @Test("A roster file with no members, too many members or a malformed line about the replica is rejected")
    func brokenFile() throws {
        let list = try E.list("abcdefg").text
        #expect(try MemberRoster(text: list).list.members.count == DesiredMembers.limit)
        let lines = ["#self=", "#self=0 a:1", "#self=1 a:65534", "#self=none\n#self=none", "#retired=\(Int64.max)"]
        for text in try ["", E.list("abcdefgh").text] + lines.map({ $0 + "\n" + list }) {
            #expect(throws: EnsembleConfigurationError.self, "\(text)") { try MemberRoster(text: text) }
        }
    }

    @Test("A corrupted roster file is either rejected, or yields a roster that can be started from and stored again")
    func fuzz() throws {
        var (random, accepted) = (SeededRandom(seed: 67), 0)
        for roster in try samples() {
            for _ in 0..<700 {
                let text = String(decoding: E.mutated(Array(roster.text.utf8), using: &random), as: UTF8.self)
                guard let found = try? MemberRoster(text: text) else { continue }
                accepted += 1
                let start = MemberRoster.start(E.desired("abz", own: "z"), stored: found, hasJoined: true)
                if case .server(_, let next) = start { #expect(try MemberRoster(text: next.text) == next, "\(text)") }
            }
        }
        #expect((100..<2_000).contains(accepted))
    }
}
