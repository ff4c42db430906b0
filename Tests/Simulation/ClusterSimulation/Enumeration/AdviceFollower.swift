import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage

/// Plays the operator after a sequence: it starts all members, and does what their messages say until they serve. Where
/// a message offers a choice between two histories, the operator keeps the one with the newest write of a client.
struct AdviceFollower {
    private static let roundLimit = 8
    /// The time within which a member that has just started calls for the operator, and the interval of later calls.
    private static let firstAlertMilliseconds: Int64 = 5_400
    private static let alertGapMilliseconds: Int64 = 61_000

    private let running: RunningEnsemble
    /// The member whose log the operator reads first.
    private let first: Int
    /// The members whose logs have asked for other steps than the operator took.
    private var dissenters: Set<Int> = []
    private var members: [StoppedMember] { running.state.members }
    private var errorCount: Int { running.servers.reduce(0) { $0 + $1.said.count { $0.level == .error } } }
    private var newestWrite: Int { members.map(\.survivingWrites.newest).reduce(-1, max) }

    private init(_ state: StoppedEnsemble, reading first: Int, trace: OperatorTrace?) {
        trace?.add("THE OPERATOR READS THE LOG OF SERVER \(first + 1) FIRST")
        (running, self.first) = (RunningEnsemble(state, trace: trace), first)
    }

    /// Follows the advice once for each log that gives different advice. Returns the state with the excuses that were
    /// needed and the promise that was broken, if any.
    static func conclude(_ state: StoppedEnsemble, trace: OperatorTrace? = nil) -> StoppedEnsemble {
        var follower = AdviceFollower(state, reading: 0, trace: trace)
        var end = follower.follow()
        for index in follower.dissenters.sorted() where end.broken == nil {
            follower = AdviceFollower(state, reading: index, trace: trace)
            let other = follower.follow()
            (end.excuses, end.broken) = (end.excuses.union(other.excuses), other.broken)
        }
        return end
    }

    private mutating func follow() -> StoppedEnsemble {
        for _ in 0..<Self.roundLimit {
            let newest = newestWrite
            let refusals = running.start(running.servers.indices.filter { !running.servers[$0].isRunning })
            let hasWrongList = members.contains { $0.list != .all }
            let isPlain = refusals.isEmpty && !hasWrongList
            running.settle(within: isPlain ? Self.firstAlertMilliseconds : RunningEnsemble.electionMilliseconds) {
                running.servers.allSatisfy { $0.isServing || $0.said.last?.kind == .cannotHeal }
            }
            if isPlain, !running.isWell, advice().isEmpty {
                var seen = errorCount
                running.settle(within: Self.alertGapMilliseconds) {
                    exchange(&seen, with: errorCount) != seen && !advice().isEmpty
                }
            }
            running.useAndJudge()
            let isDone = running.isWell && !hasWrongList
            if isDone { check(newest, isIn: running.servers[0].replica.map { WriteSet(in: $0.tree) } ?? []) }
            if isDone || running.state.broken != nil { break }
            running.refresh()
            check(newest, isIn: members.reduce(into: []) { $0.formUnion($1.files.writes) })
            let steps = isPlain ? choose(among: advice()) : refusals.flatMap(answer) + lists()
            if steps.isEmpty { running.fail(.adviceHelps, "no message helps: \(lastWords(refusals))") }
            guard running.state.broken == nil else { break }
            take(steps)
        }
        if !running.isWell { running.fail(.adviceHelps, "the advice goes round in circles: \(lastWords([]))") }
        running.note("the operator has finished")
        return running.state
    }

    /// Checks that the servers have kept the newest write that survived before this round.
    private func check(_ newest: Int, isIn writes: WriteSet) {
        guard newest >= 0, !writes.has(newest), !running.state.ledger.forgiven.has(newest) else { return }
        running.fail(.adviceHelps, "write \(newest) was the newest that survived, and no member has it now")
    }

    private func take(_ steps: [OperatorStep]) {
        for step in steps {
            running.note("OPERATOR: \(step)")
            for index in step.action.namesMember ? [step.member] : [0, 1, 2] { running.stop(index) }
            if step.action == .recover { running.state.members[step.member].isApache = false }
            running.state.change(step)
        }
        for server in running.servers { server.said = [] }
    }

    /// Returns the steps of one log, and checks that they keep the newest write.
    private mutating func choose(among advice: [(member: Int, steps: [OperatorStep])]) -> [OperatorStep] {
        guard let (member, steps) = advice.first(where: { $0.member == first }) ?? advice.first else { return [] }
        dissenters.formUnion(advice.filter { $0.steps != steps }.map(\.member))
        for step in steps where step.action == .recover || step.action == .restoreAll {
            let kept = step.action == .recover ? members[step.member].files.writes : []
            guard newestWrite >= 0, !kept.has(newestWrite), !running.state.ledger.forgiven.has(newestWrite) else {
                continue
            }
            running.fail(.adviceHelps, "server \(member + 1) advises \(step), which loses write \(newestWrite)")
        }
        let discarded = steps.filter { [.giveUp, .wipeVersion2].contains($0.action) }.map(\.member)
        if !discarded.isEmpty, newestWrite >= 0, !running.state.ledger.forgiven.has(newestWrite),
            members.indices.allSatisfy({ discarded.contains($0) || !members[$0].survivingWrites.has(newestWrite) })
        {
            running.fail(.adviceHelps, "server \(member + 1) advises only \(steps), which loses write \(newestWrite)")
        }
        return steps
    }

    /// Returns the steps that give all servers the same list. The manual asks for this, but a server that serves alone
    /// cannot know of the problem and logs no message.
    private func lists() -> [OperatorStep] {
        members.indices.filter { members[$0].list != .all }.map { OperatorStep(.listAll, $0) }
    }

    private func answer(_ refusal: (member: Int, error: StorageError)) -> [OperatorStep] {
        switch refusal.error.remedy {
        case .cancel: return [OperatorStep(.cancel, refusal.member)]
        case .nameLogDirectory: return [OperatorStep(.moveLogs, refusal.member)]
        default: return []
        }
    }

    /// The steps that each member's latest call for the operator asks for.
    private func advice() -> [(member: Int, steps: [OperatorStep])] {
        let calls = running.servers.enumerated().compactMap { index, server in
            // A server that serves calls only on behalf of an Apache member that it keeps out.
            let call = server.said.last {
                server.isServing ? server.remedies[$0]?.olderServer != nil : $0.kind == .cannotHeal
            }
            return call.flatMap { server.remedies[$0] }.map { (index, $0) }
        }
        guard !calls.isEmpty else { return [] }
        running.refresh()
        return calls.map { ($0, answer($0, $1)) }.filter { !$0.1.isEmpty }
    }

    private func answer(_ index: Int, _ remedy: Remedy) -> [OperatorStep] {
        let holders = members.indices.filter { members[$0].survivingWrites.newest == newestWrite }
        let keeper =
            holders.first { running.servers[$0].isServing } ?? holders.first { members[$0].files.id != nil }
            ?? holders[0]
        let keepsOwn = members[index].files.id == members[keeper].files.id
        let rivals = members.indices.filter { ![nil, members[keeper].files.id].contains(members[$0].files.id) }
        switch remedy {
        case .chooseBeside(let older):
            let callers = running.servers.filter { server in
                server.said.contains { server.remedies[$0]?.olderServer != nil }
            }.map(\.id.index)
            if callers.contains(where: holders.contains), running.state.planted != .yieldsToStrayApache {
                return [OperatorStep(.wipeVersion2, older.index)]
            }
            return callers.map { OperatorStep(.giveUp, $0) }
        case .recover(let server, _): return [OperatorStep(.recover, server?.index ?? index)]
        case .giveUp(let server): return [OperatorStep(.giveUp, server.index)]
        case .compareCopies: return [OperatorStep(.recover, keeper)]
        // The history that has replaced this server's may be gone again, and then there is nothing to choose.
        case .join where rivals.isEmpty: return [OperatorStep(.giveUp, index)]
        case .join, .keep, .choose: return (keepsOwn ? rivals : [index]).map { OperatorStep(.giveUp, $0) }
        case .restoreOrBeginEmpty:
            return members.indices.map { OperatorStep(.cancel, $0) } + [OperatorStep(.restoreAll)]
        case .checkNetwork, .awaitQuorum, .readOtherLogs: return []
        case .restoreOrRecoverAlone, .listVoters, .cancel, .nameLogDirectory:
            preconditionFailure("a running member has advised \(remedy), which belongs to a refused start")
        }
    }

    private func lastWords(_ refusals: [(member: Int, error: StorageError)]) -> String {
        let waiting = running.servers.filter { $0.isRunning && !$0.isServing }.map { server in
            "S\(server.id): " + (server.said.last { $0.level != .info }?.message ?? "nothing")
        }
        return (refusals.map { "S\($0.member + 1) refuses: \($0.error)" } + waiting).joined(separator: " | ")
    }
}

extension ServerID {
    fileprivate var index: Int { Int(rawValue) - 1 }
}

extension Remedy {
    fileprivate var olderServer: ServerID? { if case .chooseBeside(let server) = self { server } else { nil } }
}
