import ClusterSimulation
import ConclaveCore
import ConclaveSimulator
import Recipes

/// All data of one run that the recipe judges examine.
struct RecipeRun {
    typealias Hold = RecipeJournal.Hold

    let scenario: Scenario
    let history: RecipeHistory
    let journals: [(journal: RecipeJournal, isAlive: Bool)]
    /// All holds, in the order in which they were granted.
    let holds: [Hold]
    /// The modes of holders that upgrade or downgrade, in the order in which they were granted.
    let modes: [Hold]
    /// The sessions that a live client still uses at the end of the run.
    let livingSessions: Set<SessionID>
    let faults: FaultCounts
    /// For each path, the sessions whose watch on that node has fired. The order of this dictionary is never used.
    let told: [String: Set<SessionID>]
    let committed: [LogEntry]
    /// The early releases by the paths of their nodes. The order of this dictionary is never used.
    let earlyReleases: [String: SentRelease]

    init(_ testimony: RunEvidence<RecipeClient>, _ scenario: Scenario) {
        self.scenario = scenario
        history = RecipeHistory(testimony, neighbours: scenario.neighbours)
        faults = testimony.faults
        var told: [String: Set<SessionID>] = [:]
        for watch in testimony.witnesses.flatMap(\.record.watches)
        where watch.hasWoken && !watch.key.isOnChildren {
            told[watch.key.path, default: []].insert(watch.session)
        }
        self.told = told
        journals = testimony.witnesses.map { ($0.journal, $0.isAlive) }
        committed = testimony.committed
        earlyReleases = Dictionary(journals.flatMap(\.journal.earlyReleases).map { ($0.node, $0) }) { first, _ in first
        }
        let all = journals.flatMap(\.journal.holds).sorted { $0.moment < $1.moment }
        holds = all.filter { !$0.holding.isMode }
        modes = all.filter(\.holding.isMode)
        livingSessions = Set(journals.filter(\.isAlive).map(\.journal.session).filter { $0 != .none })
            .subtracting(journals.map(\.journal.releasedSession))
    }

    func holds(at place: Scenario.Place) -> [Hold] { holds.filter { $0.holding.path == place.path } }

    /// Returns the zxid at which the hold's node was deleted, or the highest zxid if the node was still there at the
    /// end.
    func end(of hold: Hold) -> Zxid {
        history.life(of: hold.holding.node, created: hold.holding.token)?.deleted ?? Zxid(rawValue: .max)
    }

    /// Whether `old` was released before `next` was granted, in a way that lets `next` begin before the delete is
    /// committed: within one session, or by an early release.
    func wasPassedOn(_ old: Hold, to next: Hold) -> Bool {
        guard let end = old.endings.first, case .released = end.ending, end.moment < next.moment else { return false }
        return old.session == next.session || earlyReleases[old.holding.node].map { $0.moment < next.moment } == true
    }

    private func changes(_ kind: ChangeStep.Kind) -> Int {
        Set(journals.flatMap(\.journal.steps).filter { $0.kind == kind }.map(\.path)).count
    }

    var tallies: [String: Int] {
        var tallies = talliesOfRecipes.merging(talliesOfServices, uniquingKeysWith: +)
        tallies.merge(EarlyHandOvers.tallies(self), uniquingKeysWith: +)
        for (journal, _) in journals { tallies.merge(journal.tallies, uniquingKeysWith: +) }
        for status in scenario.places.flatMap({ MirrorCopies.statuses(of: $0, history) }) {
            tallies[status.isExact ? "exact copies" : "inexact copies", default: 0] += 1
        }
        return tallies.filter { $0.value > 0 }
    }

    private var talliesOfServices: [String: Int] {
        let scopes = journals.flatMap(\.journal.scopes)
        let removed = scopes.filter { ScopeOutcomes.removed($0, self) != nil }
        let suspicions = journals.flatMap(\.journal.suspicions)
        let shared = scenario.places.filter(\.isShared).flatMap { history.lives(of: $0.path) }
        var tallies: [String: Int] = [:]
        if let situation = scenario.situation { tallies["runs \(situation)"] = 1 }
        tallies["states acknowledged"] = journals.reduce(0) { $0 + $1.journal.acknowledged.count }
        tallies["containers removed"] = history.lives.count(where: \.isRemovedByServer)
        tallies["containers removed at shared paths"] = shared.count(where: \.isRemovedByServer)
        tallies["pins"] = history.lives.count(where: \.isPin)
        tallies["ids"] = journals.reduce(0) { $0 + $1.journal.ids.count }
        tallies["scopes"] = scopes.count
        tallies["scopes that lost their hold"] = scopes.count { $0.outcome == .holdLost }
        tallies["losses told only by the release"] = removed.count { $0.wasHeld && $0.outcome == .holdLost }
        tallies["removals untold for lack of a connection"] = removed.count {
            $0.outcome == .success(isAnswered: false)
        }
        tallies["ranked items taken"] = journals.reduce(0) { $0 + $1.journal.rankedTakes.count }
        tallies["members called silent"] = suspicions.count { $0.health.condition != .dead(.gone) }
        tallies["members called gone"] = suspicions.count { $0.health.condition == .dead(.gone) }
        tallies["workers"] = journals.reduce(0) { $0 + $1.journal.work.count }
        tallies["waits at broken barriers"] = journals.flatMap(\.journal.passages).count(where: \.isBroken)
        return tallies
    }

    private var talliesOfRecipes: [String: Int] {
        var losses = 0
        for hold in holds { losses += hold.endings.count { if case .lost = $0.ending { true } else { false } } }
        return [
            "grants": holds.count, "losses": losses,
            "grants before the delete": zip(holds, holds.dropFirst()).count { old, new in
                old.excludes(new) && old.session == new.session && wasPassedOn(old, to: new)
                    && end(of: old) > new.seenAt
            },
            "grants by receipt": told.keys.count { $0.hasSuffix("-released") },
            "additions": journals.reduce(0) { $0 + $1.journal.additions.count { $0.change != nil } },
            "pictures": journals.reduce(0) { $0 + $1.journal.pictures.count },
            "revisions": journals.reduce(0) { $0 + $1.journal.publications.count { $0.zxid != nil } },
            "revisions seen": journals.reduce(0) { $0 + $1.journal.sightings.count },
            "snapshots": journals.reduce(0) { $0 + $1.journal.snapshots.count },
            "nodes copied": journals.reduce(0) { $0 + $1.journal.cacheEvents.count },
            "assignments": history.writes.count { RecipeHistory.name(of: $0.path) == "assignment" },
            "commands given": journals.reduce(0) { $0 + $1.journal.commands.count },
            "items put": journals.reduce(0) { $0 + $1.journal.puts.count(where: \.isPut) },
            "items taken": journals.reduce(0) { $0 + $1.journal.takes.reduce(0) { $0 + $1.payloads.count } },
            "passages": journals.reduce(0) { $0 + $1.journal.passages.count { $0.enteredAt != nil } },
            "gates and latches": journals.reduce(0) { $0 + $1.journal.waits.count { $0.until != nil } },
            "sessions replaced": journals.reduce(0) { $0 + $1.journal.replacedSessions },
            "due times run": Set(
                journals.flatMap(\.journal.runs).filter { !$0.isManual }.map { "\($0.path) \($0.due)" }
            ).count,
            "manual runs": journals.flatMap(\.journal.runs).count { $0.isManual && $0.attempt == 1 },
            "runs repeated": journals.flatMap(\.journal.runs).count { $0.attempt > 1 },
            "changes committed": changes(.committing), "changes aborted": changes(.aborting),
            "pieces done once": journals.flatMap(\.journal.onceCalls).count { $0.hasDone == true },
            "pieces begun in vain": journals.flatMap(\.journal.onceCalls).count {
                !$0.tokens.isEmpty && $0.hasDone == nil
            },
            "hand-overs": journals.reduce(0) { $0 + $1.journal.handOvers },
            "attempts": journals.reduce(0) { $0 + $1.journal.attempts },
            "withdrawals": journals.reduce(0) { $0 + $1.journal.withdrawn },
            "overtaken writes": BareWrites.overtaken(self),
            "refused uses": FencedUses.refused(self),
        ]
    }
}

extension RecipeJournal.Hold {
    /// Whether the two holds must never overlap.
    func excludes(_ other: Self) -> Bool { holding.excludes(other.holding) }
}
