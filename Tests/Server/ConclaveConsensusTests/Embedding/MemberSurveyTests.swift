import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import Testing

@Suite("Decisions about the members of an embedded ensemble")
struct MemberSurveyTests {
    private typealias E = Embedded

    /// Returns the survey of the first report's server. Each other report has answered at its own entry.
    private func survey(_ reports: [MemberReport], also others: [MemberSurvey.Answer] = []) -> MemberSurvey {
        let (own, entry) = (reports[0], reports[0].server.entry)
        let desired = DesiredMembers(own.desired, own: own.desired.contains(entry) ? entry : nil)
        let answers = reports.dropFirst().map { MemberSurvey.Answer($0, at: $0.server.entry) }
        return MemberSurvey(own: own, desired: desired, answers: answers + others)
    }

    /// Returns a report from each host, whose id is its position, and which wants the same members.
    private func reports(_ hosts: String, want: String, _ list: EnsembleConfiguration) -> [MemberReport] {
        zip(1..., hosts).filter { $0.1 != "-" }.map { E.report($0.0, $0.1, wants: want, list) }
    }

    private func ids(_ numbers: Int64...) -> [ServerID] { numbers.map(ServerID.init(rawValue:)) }

    // MARK: Changing the list

    @Test("A leader whose member list matches the desired members proposes no change")
    func atRest() throws {
        #expect(survey(reports("a", want: "cab", try E.list("abc"))).change(synced: ids(1)) == .none)
    }

    @Test("A leader proposes new members only once all of them have caught up")
    func grow() throws {
        let survey = survey(reports("abcde", want: "abcde", try E.list("abc")))
        #expect(survey.change(synced: ids(1, 2, 3, 4)) == .blocked([.isBehind(E.entry("e"))]))
        #expect(survey.change(synced: ids(1, 2, 3, 4, 5)) == .ready(try E.list("abcde")))
        #expect(survey.change(synced: nil) == .blocked([]))
    }

    @Test(
        "A single member that wants a different member list blocks a membership change and is reported",
        arguments: 1..<5)
    func disagreement(index: Int) throws {
        var all = reports("abcde", want: "abc", try E.list("abcde"))
        all[index].desired = E.desired("abcde").entries
        let obstacle = MemberSurvey.Obstacle.asksForOthers(all[index].server.entry, all[index].desired)
        #expect(survey(all).change(synced: ids(1, 2, 3, 4, 5)) == .blocked([obstacle]))
        #expect(survey(all).change(synced: nil) == .blocked([obstacle]))
    }

    @Test("A newcomer without data is not proposed, although another replica follows the leader under its id")
    func sharedID() throws {
        var all = reports("abcd", want: "abcd", try E.list("abc"))
        all[3].hasData = false
        #expect(survey(all).change(synced: ids(1, 2, 3, 4)) == .blocked([.isBehind(E.entry("d"))]))
    }

    @Test("A member that follows the leader but answers no polls blocks even its own removal")
    func earlierRelease() throws {
        let survey = survey(reports("abcd", want: "abc", try E.list("abcde")))
        #expect(survey.change(synced: ids(1, 2, 3, 4, 5)) == .blocked([.silent(E.entry("e"))]))
        #expect(survey.change(synced: ids(1, 2, 3, 4)) == .ready(try E.list("abc", retired: 5)))
    }

    @Test("A desired member that does not answer blocks a membership change, even if the others are a majority")
    func missingMember() throws {
        let survey = survey(reports("ab-de", want: "abcde", try E.list("abc")))
        #expect(survey.change(synced: ids(1, 2, 4, 5)) == .blocked([.silent(E.entry("c"))]))
    }

    @Test("A dead member is replaced by a new member with a new id")
    func replacement() throws {
        let survey = survey(reports("ab-d", want: "abd", try E.list("abc")))
        #expect(survey.change(synced: ids(1, 2, 4)) == .ready(try E.list("ab-d", retired: 3)))
    }

    @Test("A membership change is blocked without a majority of the current members, however many new ones are ready")
    func oldMajority() throws {
        let survey = survey(reports("a--de", want: "ade", try E.list("abc")))
        #expect(survey.change(synced: ids(1, 4, 5)) == .blocked([.noMajority]))
    }

    @Test("A retired server id stays retired through later membership changes")
    func retired() throws {
        let list = try E.list("abc", version: 9, retired: 5)
        let survey = survey(reports("ab---d", want: "abd", list))
        #expect(survey.change(synced: ids(1, 2, 6)) == .ready(try E.list("ab---d", retired: 5)))
    }

    @Test("A renamed member keeps its id, even if it cannot follow under its old name")
    func rename() throws {
        let survey = survey(reports("abz", want: "abz", try E.list("abc")))
        #expect(survey.change(synced: ids(1, 2)) == .ready(try E.list("abz")))
    }

    @Test("A copy of a running member's volume under a new name is not accepted as a rename of that member")
    func copy() throws {
        let list = try E.list("abc")
        let survey = survey(reports("abc", want: "abz", list) + [E.report(3, "z", wants: "abz", list)])
        #expect(survey.change(synced: ids(1, 2, 3)) == .blocked([.hasNotJoined(E.entry("z"))]))
    }

    @Test(
        "A replica with the wrong id, member list, cluster id or name is not accepted as a new member",
        arguments: ["id", "list", "history", "name"])
    func stranger(wrong: String) throws {
        let list = try E.list("abc")
        var stranger = E.report(wrong == "id" ? 5 : 4, wrong == "name" ? "e" : "d", wants: "abcd", list)
        if wrong == "list" { stranger.list = try E.list("abcd") }
        if wrong == "history" { stranger.clusterID = ClusterID(rawValue: 8) }
        let survey = survey(reports("abc", want: "abcd", list), also: [.init(stranger, at: E.entry("d"))])
        #expect(survey.change(synced: ids(1, 2, 3, 4, 5)) == .blocked([.hasNotJoined(E.entry("d"))]))
    }

    // MARK: A server's own place

    @Test("A server that learns of a newer member list restarts with it only if it has no leader")
    func newerList() throws {
        let (old, new) = (try E.list("abc"), try E.list("abcde", version: 9))
        let survey = survey([E.report(1, "a", wants: "abc", old), E.report(2, "b", wants: "abcde", new)])
        let roster = MemberRoster(old, server: E.member(1, "a"))
        #expect(survey.restart(from: roster, hasLeader: false) == MemberRoster(new, server: E.member(1, "a")))
        #expect(survey.restart(from: roster, hasLeader: true) == nil)
    }

    @Test("A retired member adopts the list of an ensemble that was recovered from its history")
    func recoveredEnsemble() throws {
        let (old, new) = (try E.list("abcde"), try E.list("abc", version: 9))
        var (own, other) = (E.report(4, "d", wants: "abc", old), E.report(1, "a", wants: "abc", new))
        let parent = ClusterID(random: 3)
        (own.clusterID, other.clusterID, other.ancestors) = (parent, ClusterID(random: 8), [parent])
        let received = try MemberReport(other.frame, in: 4..<other.frame.count)
        #expect(
            survey([own, received]).restart(from: MemberRoster(old, server: own.server), hasLeader: false)?.list == new)
    }

    @Test("A member does not adopt the member list of another ensemble", arguments: [8, nil] as [Int64?])
    func otherEnsemble(id: Int64?) throws {
        let own = try E.list("abc")
        var other = E.report(1, "x", wants: "xyz", try E.list("xyz", version: 9))
        other.clusterID = id.flatMap(ClusterID.init(rawValue:))
        let survey = survey([E.report(1, "a", wants: "abx", own), other])
        #expect(survey.restart(from: MemberRoster(own, server: E.member(1, "a")), hasLeader: false) == nil)
    }

    @Test(
        "An empty replica replaces its assumed id with the one in the ensemble's list, or drops it if unlisted",
        arguments: [("bca", 3), ("bcd", nil)] as [(String, Int64?)])
    func assumedID(hosts: String, id: Int64?) throws {
        guard case .server(_, let roster) = MemberRoster.start(E.desired("abc", own: "a"), stored: nil) else {
            Issue.record("a desired member starts no server")
            return
        }
        var own = E.report(1, "a", wants: "abc", roster.list)
        (own.isAssumed, own.clusterID) = (true, nil)
        let inForce = try E.list(hosts)
        var other = E.report(1, "b", wants: "abc", inForce)
        let expected = MemberRoster(inForce, server: id.map { E.member($0, "a") })
        #expect(survey([own, other]).restart(from: roster, hasLeader: false) == expected)
        other.isAssumed = true
        #expect(survey([own, other]).restart(from: roster, hasLeader: false) == nil)
    }

    @Test("A replica without data gives up a list from before a restore, and no server takes that list from it")
    func listFromBeforeRestore() throws {
        let (stale, restored) = (try E.list("abc", version: 9, retired: 5), try E.list("abc"))
        var returning = E.report(6, "d", wants: "abcd", stale)
        (returning.hasData, returning.isSettled) = (false, false)
        var member = E.report(1, "a", wants: "abcd", restored)
        let roster = MemberRoster(stale, server: E.member(6, "d"))
        #expect(
            survey([returning, member]).restart(from: roster, hasLeader: false) == MemberRoster(restored, server: nil))
        let own = MemberRoster(restored, server: E.member(1, "a"))
        #expect(survey([member, returning]).restart(from: own, hasLeader: false) == nil)
        member.isSettled = false
        #expect(survey([returning, member]).restart(from: roster, hasLeader: false) == nil)
    }

    @Test("A replica without data keeps the list of the servers that have a leader, although a leftover's is newer")
    func leftover() throws {
        let (stale, restored) = (try E.list("abcde", version: 9), try E.list("abc"))
        var all = reports("ab", want: "abc", restored) + [E.report(4, "d", wants: "abc", stale)]
        (all[0].hasData, all[0].isSettled, all[2].isSettled) = (false, false, false)
        #expect(survey(all).restart(from: MemberRoster(restored, server: E.member(1, "a")), hasLeader: false) == nil)
    }

    @Test("A replica without data takes an older list if only that list has data behind it", arguments: [false, true])
    func listWithoutData(isRestored: Bool) throws {
        let (own, old) = (try E.list("abcde", version: 9), try E.list("abc"))
        var all = [E.report(2, "b", wants: "abc", own), E.report(1, "a", wants: "abc", old)]
        (all[0].hasData, all[1].isSettled, all[1].isAssumed) = (false, false, isRestored)
        #expect(survey(all).rosterOfDataHolders == MemberRoster(old, server: E.member(2, "b")))
        #expect(survey(all).membersWithOtherLists.map(\.entry) == [E.entry("a")])
        #expect(survey(all + [E.report(3, "c", wants: "abc", own)]).rosterOfDataHolders == nil)
        all[0].desired = E.desired("abcde").entries
        #expect((survey(all).rosterOfDataHolders == nil) == isRestored)
        (all[0].desired, all[0].hasData) = (all[1].desired, true)
        #expect(survey(all).rosterOfDataHolders == nil)
    }

    @Test("A joining replica gives up its id when the ensemble has assigned that id to another replica")
    func displaced() throws {
        let (old, new) = (try E.list("abc"), try E.list("abcd", version: 9))
        let survey = survey([E.report(4, "x", wants: "abcx", old), E.report(1, "a", wants: "abcd", new)])
        #expect(survey.restart(from: MemberRoster(old, server: E.member(4, "x")), hasLeader: false)?.hasLeft == true)
    }

    @Test(
        "A removed member leaves only when a majority has settled on the new member list", arguments: ["abc", "abcde"])
    func leaving(wanted: String) throws {
        let list = try E.list("abc", version: 9, retired: 5)
        let roster = MemberRoster(list, server: E.member(5, "e"))
        var all = [E.report(5, "e", wants: wanted, list)] + reports("ab", want: "abc", list)
        #expect(survey(all).restart(from: roster, hasLeader: true) == MemberRoster(list, server: nil))
        all[2].isSettled = false
        #expect(survey(all).restart(from: roster, hasLeader: true) == nil)
        (all[2].isSettled, all[2].list) = (true, try E.list("abcde"))
        #expect(survey(all).restart(from: roster, hasLeader: true) == nil)
    }

    @Test("A joining replica stays as long as it is desired or a pending member list names it")
    func newcomerStays() throws {
        let list = try E.list("abc")
        func restart(wants: String, pending: EnsembleConfiguration?) -> MemberRoster? {
            survey([E.report(4, "d", wants: wants, list)] + reports("abc", want: "abc", list))
                .restart(from: MemberRoster(list, pending: pending, server: E.member(4, "d")), hasLeader: true)
        }
        #expect(restart(wants: "abcd", pending: nil) == nil)
        #expect(restart(wants: "abc", pending: try E.list("abcd", version: 9)) == nil)
        #expect(restart(wants: "abc", pending: nil)?.hasLeft == true)
    }
}
