import ConclaveConsensus
import ConclaveCore
import ConclaveStorage

/// Brings the members of an embedded ensemble in line with the desired ones. It runs the ``MemberPoll``, and carries
/// out what the ``MemberSurvey`` decides.
///
/// A server that has a leader and the members that it desires is at rest. It asks nobody, except that the leader asks
/// its missing members.
struct MemberKeeper: Sendable {
    /// The limit on unlisted servers that are remembered. Two rollouts can each have a whole list of newcomers.
    private static let guestLimit = 2 * DesiredMembers.limit
    private static let ticksPerRound: Int64 = 2
    private static let reminderMilliseconds: Int64 = 60_000

    private let desired: DesiredMembers
    private let server: EnsembleMember
    /// The roster at the start, until the server has led or followed and so has confirmed it.
    private var assumed: MemberRoster?
    private var poll = MemberPoll()
    /// The newcomers and removed members that have asked this server, oldest first.
    private var guests: [EnsembleMember] = []
    private(set) var nextRound: Instant
    /// The complaint at the start of the last round, and the one that was last logged.
    private var lastComplaint: String?
    private var logged: (text: String, at: Instant)?

    init(_ desired: DesiredMembers, as server: EnsembleMember, _ roster: MemberRoster, _ member: Member) {
        (self.desired, self.server, assumed) = (desired, server, roster.isAssumed ? roster : nil)
        // An ordinary restart finds its leader within a round, and needs no poll.
        let isOrdinary = !roster.isAssumed && desired.isMet(by: roster.list) && roster.list.isVoter(server.id)
        nextRound = isOrdinary ? Self.round(after: member) : member.now
    }

    private static func round(after member: Member) -> Instant {
        member.now.advanced(byMilliseconds: ticksPerRound * member.options.tickMilliseconds)
    }

    /// The unlisted servers that may follow without a vote. An id has one address, and the desired one comes first.
    func unlisted(beside membership: Membership) -> [EnsembleMember] {
        var (found, ids) = ([EnsembleMember](), Set(membership.members.map(\.id)))
        for guest in desired.newcomers(to: membership.configuration) + guests where ids.insert(guest.id).inserted {
            found.append(guest)
        }
        return found
    }

    func owns(_ link: LinkID) -> Bool { poll.owns(link) }

    // MARK: Events

    /// - Returns: the roster with which the server must restart, if it must.
    mutating func beginRound(synced: [ServerID]?, _ member: inout Member) -> MemberRoster? {
        let (list, survey) = (member.membership.configuration, survey(member))
        if poll.isComplete, !member.server.role.hasQuorum, let roster = survey.rosterOfDataHolders { return roster }
        log(complaint(survey, synced: synced, member), &member)
        let isAtRest = member.server.role.hasQuorum && desired.isMet(by: list) && list.isVoter(server.id)
        // The question shows the list to a member that has lost its volume, before it begins a history with newcomers.
        let missing = list.members.filter { synced?.contains($0.id) == false }.map(\.entry)
        poll.beginRound(asking: isAtRest ? missing : MemberSurvey.entries(toAskAs: server.id, in: list, desired))
        nextRound = Self.round(after: member)
        forward(&member)
        return nil
    }

    mutating func dialled(_ token: ServerID, _ link: LinkID, _ member: inout Member) {
        poll.dialled(token, link, own: report(member))
        forward(&member)
    }

    mutating func dialFailed(_ token: ServerID) { poll.dialFailed(token) }

    mutating func closed(_ link: LinkID) { poll.closed(link) }

    /// Handles an answer, and proposes the desired members if nothing stands in their way any more.
    ///
    /// - Parameter synced: the servers that are up to date, if this server leads and may propose.
    /// - Returns: the roster with which the server must restart, if it must.
    mutating func received(_ bytes: Span<UInt8>, on link: LinkID, synced: [ServerID]?, _ member: inout Member)
        -> MemberRoster?
    {
        poll.received(bytes, on: link)
        forward(&member)
        let (survey, membership) = (survey(member), member.membership)
        if case .ready(let next) = survey.change(synced: synced), member.server.propose(next, at: member.moment) {
            member.actions.log(
                .info, "changing the members from \(membership.configuration.entryText) to \(next.entryText)")
        }
        let roster =
            isAssumed(member)
            ? assumed : MemberRoster(membership.configuration, pending: membership.pending, server: server)
        return roster.flatMap { survey.restart(from: $0, hasLeader: member.server.role.hasQuorum) }
    }

    /// Answers another server's question.
    ///
    /// - Returns: the roster with which the server must restart, if it has only assumed its list and the other server's
    ///   list names it.
    mutating func asked(by other: MemberReport, on link: LinkID, _ member: inout Member) -> MemberRoster? {
        let own = report(member)
        member.actions.append(.link(.send(link, own.frame)))
        if !other.isAssumed, other.list.member(other.server.id) == nil {
            guests = guests.filter { $0.id != other.server.id }.suffix(Self.guestLimit - 1) + [other.server]
        }
        guard own.isAssumed, let assumed, other.list.member(at: server.entry) != nil else { return nil }
        return MemberSurvey(own: own, desired: desired, answers: [MemberSurvey.Answer(other, at: other.server.entry)])
            .restart(from: assumed, hasLeader: member.server.role.hasQuorum)
    }

    // MARK: Helpers

    private mutating func forward(_ member: inout Member) { member.actions += poll.takeActions().map { .link($0) } }

    private func isAssumed(_ member: Member) -> Bool { assumed != nil && !member.membership.isConfirmed }

    private func report(_ member: Member) -> MemberReport {
        var report = MemberReport(server: server, desired: desired.entries, list: member.membership.configuration)
        (report.clusterID, report.isAssumed) = (member.history.claim.settledID, isAssumed(member))
        report.isSettled = member.server.role.hasQuorum && member.membership.pending == nil
        (report.hasData, report.ancestors) = (member.log.currentEpoch > 0, member.history.greeting.ancestors)
        return report
    }

    private func survey(_ member: Member) -> MemberSurvey {
        MemberSurvey(own: report(member), desired: desired, answers: poll.answers)
    }

    /// Returns why this server has no leader or not the desired members, as far as the answers show it.
    private func complaint(_ survey: MemberSurvey, synced: [ServerID]?, _ member: Member) -> String? {
        let own = member.membership.configuration.entryText
        if !member.server.role.hasQuorum, case let others = survey.membersWithOtherLists, !others.isEmpty {
            return "this server has the members \(own), and cannot vote with servers that have another list: "
                + others.map { "\($0.entry) has \($0.report.list.entryText)" }.joined(separator: "; ")
                + ". Deploy the same members everywhere, or see docs/operations/Recovery.md#if-a-server-does-not-join"
        }
        guard case .blocked(let obstacles) = survey.change(synced: synced), !obstacles.isEmpty else { return nil }
        let wanted = desired.entries.map(\.description).joined(separator: ",")
        return "the members stay \(own), although this replica asks for \(wanted): "
            + obstacles.map(\.description).joined(separator: "; ")
    }

    /// Logs a complaint once it has lasted for a whole round, and repeats it at intervals.
    private mutating func log(_ found: String?, _ member: inout Member) {
        guard exchange(&lastComplaint, with: found) == found, let found else { return }
        if let logged, logged.text == found, member.now.milliseconds(since: logged.at) < Self.reminderMilliseconds {
            return
        }
        logged = (found, member.now)
        member.actions.log(.warning, found)
    }
}
