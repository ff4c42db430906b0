import ConclaveCore
import ConclaveStorage

/// Decides, from the answers to a ``MemberPoll``, what a server of an embedded ensemble does about its members.
///
/// Safety rests on the reconfiguration, which needs majorities of the old and of the new list. These rules make sure
/// that a change is proposed only when the deployment has asked for it everywhere, and that it costs no availability.
package struct MemberSurvey: Sendable {
    /// A report, and the entry that was asked for it. The two differ if one process answers to several names.
    package struct Answer: Equatable, Sendable {
        package let report: MemberReport
        package let entry: PeerAddress

        package init(_ report: MemberReport, at entry: PeerAddress) { (self.report, self.entry) = (report, entry) }
    }

    /// A reason why the desired members are not proposed yet.
    package enum Obstacle: Equatable, Sendable, CustomStringConvertible {
        case asksForOthers(PeerAddress, [PeerAddress])
        case silent(PeerAddress)
        /// The process at this entry has another list in force, another history, or an id that does not fit the entry.
        case hasNotJoined(PeerAddress)
        case isBehind(PeerAddress)
        case noMajority

        package var description: String {
            switch self {
            case .asksForOthers(let entry, let others):
                "\(entry) asks for \(others.map(\.description).joined(separator: ","))"
            case .silent(let entry): "\(entry) does not answer"
            case .hasNotJoined(let entry): "\(entry) has not joined this ensemble under that name"
            case .isBehind(let entry): "\(entry) has not caught up"
            case .noMajority: "too few members have caught up for a majority of both lists"
            }
        }
    }

    package enum Change: Equatable, Sendable {
        case none
        case blocked([Obstacle])
        /// The list to propose, which has no version yet.
        case ready(EnsembleConfiguration)
    }

    private let own: MemberReport
    private let desired: DesiredMembers
    private let answers: [Answer]
    private var list: EnsembleConfiguration { own.list }

    /// - Parameter own: this server's report, which also stands for the entry that the list has for this server.
    package init(own: MemberReport, desired: DesiredMembers, answers: [Answer]) {
        (self.own, self.desired) = (own, desired)
        self.answers = (own.list.member(own.server.id).map { [Answer(own, at: $0.entry)] } ?? []) + answers
    }

    /// The entries to ask. A renamed member also asks its new name, to see that the name leads to it.
    package static func entries(toAskAs id: ServerID, in list: EnsembleConfiguration, _ desired: DesiredMembers)
        -> [PeerAddress]
    {
        list.members.filter { $0.id != id }.map(\.entry) + desired.entries.filter { list.member(at: $0) == nil }
    }

    // MARK: This server's own place

    /// Returns the roster with which this server must restart, or `nil` if it goes on.
    ///
    /// - Parameter hasLeader: whether the server leads or follows. It then learns new lists from its leader.
    package func restart(from roster: MemberRoster, hasLeader: Bool) -> MemberRoster? {
        if !hasLeader, let newer = newerList {
            // A server without data gives up its id, which may come from another history.
            return own.hasData
                ? roster.learning(newer) : MemberRoster(newer, server: newer.member(at: own.server.entry))
        }
        let id = own.server.id
        guard list.member(id) == nil, roster.pending?.member(id) == nil, desired.ownMember(in: list)?.id != id else {
            return nil
        }
        // Until a majority has settled on the list, an election may still need this server's vote or its log.
        let isSettled = list.isQuorum { report(of: $0).map { $0.isSettled && $0.list == list } ?? false }
        return isSettled ? MemberRoster(list, server: nil) : nil
    }

    /// The list in force that this server must take over from another server, or `nil` if its own is current.
    private var newerList: EnsembleConfiguration? {
        let holders = answers.filter { !$0.report.isAssumed && $0.report.hasData }
        // A restore begins the versions anew, so a server without data believes the servers that have a leader.
        if !own.hasData, let settled = Self.newest(holders.filter(\.report.isSettled)) {
            return settled == list ? nil : settled
        }
        return Self.newest(
            holders.filter { answer in
                let report = answer.report
                guard report.list != list, own.isAssumed || report.list.version > list.version else { return false }
                // A wrong entry may lead to another ensemble with the same secret.
                guard let id = own.clusterID else { return true }
                return id == report.clusterID || report.ancestors.contains(id)
                    || report.clusterID == nil && list.member(at: answer.entry) != nil
            })
    }

    /// The roster with which a server without data and without a leader must restart, because only other lists have
    /// data behind them, as after a restore or a recovery. It is valid only if every entry has had the time to answer.
    package var rosterOfDataHolders: MemberRoster? {
        let holders = answers.filter(\.report.hasData)
        guard !own.hasData, !holders.contains(where: { $0.report.list == list }) else { return nil }
        // An assumed list counts only if this replica would assume it too.
        let next = Self.newest(holders.filter { !$0.report.isAssumed || $0.report.list == desired.firstList })
        return next.map { MemberRoster($0, server: $0.member(at: own.server.entry)) }
    }

    /// The listed members that have answered with another list, and therefore do not vote with this server.
    package var membersWithOtherLists: [Answer] {
        answers.filter { $0.report.list != list && list.member(at: $0.entry) != nil }
    }

    private static func newest(_ answers: [Answer]) -> EnsembleConfiguration? {
        answers.map(\.report.list).max { $0.version < $1.version }
    }

    // MARK: Changing the list

    /// Decides whether the desired members can be proposed.
    ///
    /// - Parameter synced: the leader and the followers that are up to date, or `nil` if this server does not lead.
    ///   It then finds only the obstacles that the answers show.
    package func change(synced: [ServerID]?) -> Change {
        guard !desired.isMet(by: list) else { return .none }
        var (members, obstacles) = ([EnsembleMember](), [Obstacle]())
        func note(_ obstacle: Obstacle) { if !obstacles.contains(obstacle) { obstacles.append(obstacle) } }
        // A member that is gone has no say, but every member that is still there must agree.
        for member in list.members {
            if let report = report(of: member.id) {
                if report.desired != desired.entries { note(.asksForOthers(member.entry, report.desired)) }
            } else if synced?.contains(member.id) == true {
                note(.silent(member.entry))
            }
        }
        for entry in desired.entries {
            guard let report = answer(at: entry) else {
                note(.silent(entry))
                continue
            }
            // A renamed member cannot follow if its old name has stopped resolving, so it need not have caught up.
            let isRenamed = list.member(report.server.id).map { $0.entry != entry } ?? false
            if report.desired != desired.entries {
                note(.asksForOthers(entry, report.desired))
            } else if !isEntitled(report, to: entry) || members.contains(where: { $0.id == report.server.id }) {
                note(.hasNotJoined(entry))
            } else if !isRenamed, !report.hasData || synced?.contains(report.server.id) == false {
                // The follower with a newcomer's id may be a newcomer of another rollout, so the report must agree.
                note(.isBehind(entry))
            } else {
                members.append(EnsembleMember(id: report.server.id, entry: entry))
            }
        }
        guard obstacles.isEmpty, let synced else { return .blocked(obstacles) }
        var next = EnsembleConfiguration(voters: members)
        guard list.isQuorum(synced.contains), next.isQuorum(synced.contains) else { return .blocked([.noMajority]) }
        next.highestRetiredID = (list.voters.filter { !next.isVoter($0) } + [list.highestRetiredID].compactMap(\.self))
            .max()
        return .ready(next)
    }

    /// Whether the process that has answered at a desired entry is the member there, a renamed member or the newcomer.
    private func isEntitled(_ report: MemberReport, to entry: PeerAddress) -> Bool {
        guard isOfThisEnsemble(report), report.server.entry == entry else { return false }
        let id = report.server.id
        if let listed = list.member(at: entry) { return listed.id == id }
        guard let renamed = list.member(id) else { return desired.newcomers(to: list).contains(report.server) }
        // If the member still runs under its old name, the process with the new name has a copy of its volume.
        let isCopy = answer(at: renamed.entry).map { $0.server.id == id && $0.server.entry != entry } ?? false
        return !isCopy && !desired.entries.contains(renamed.entry)
    }

    private func isOfThisEnsemble(_ report: MemberReport) -> Bool {
        report.list == list && (report.clusterID == nil || report.clusterID == own.clusterID || own.clusterID == nil)
    }

    private func answer(at entry: PeerAddress) -> MemberReport? { answers.first { $0.entry == entry }?.report }

    /// Returns the report of a listed member, which may have answered under its listed name or under a new one.
    private func report(of id: ServerID) -> MemberReport? {
        let candidates = answers.filter { $0.report.server.id == id }
        let listed = candidates.first { $0.entry == list.member(id)?.entry }
        return (listed ?? candidates.first { isOfThisEnsemble($0.report) })?.report
    }
}
