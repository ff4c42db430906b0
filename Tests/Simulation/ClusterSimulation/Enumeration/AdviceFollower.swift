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
    private static let ifAllAreEmpty = "If no server has any, restore a backup"

    private let running: RunningEnsemble
    private var members: [StoppedMember] { running.state.members }
    private var newestWrite: Int { members.map(\.survivingWrites.newest).reduce(-1, max) }

    init(_ state: StoppedEnsemble, trace: OperatorTrace? = nil) { running = RunningEnsemble(state, trace: trace) }

    /// Returns the state with the excuses that were needed and the promise that was broken, if any.
    func conclude() -> StoppedEnsemble {
        for _ in 0..<Self.roundLimit {
            let newest = newestWrite
            let refusals = running.start(running.servers.indices.filter { !running.servers[$0].isRunning })
            let hasWrongList = members.contains { $0.list != .all }
            let isPlain = refusals.isEmpty && !hasWrongList
            running.settle(within: isPlain ? Self.firstAlertMilliseconds : RunningEnsemble.electionMilliseconds) {
                running.servers.count { $0.said.last?.kind == .cannotHeal } > 1
            }
            if isPlain, !running.isWell, advice().isEmpty {
                running.settle(within: Self.alertGapMilliseconds) { !advice().isEmpty }
            }
            running.useAndJudge()
            let isDone = running.isWell && !hasWrongList
            if isDone { check(newest, isIn: running.servers[0].replica.map { WriteSet(in: $0.tree) } ?? []) }
            if isDone || running.state.broken != nil { break }
            running.refresh()
            check(newest, isIn: members.reduce(into: []) { $0.formUnion($1.files.writes) })
            let steps = isPlain ? advice() : refusals.flatMap(answer) + lists()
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
            running.state.change(step)
        }
        // The advice that an empty server logged at its start stays valid for as long as the server waits.
        for server in running.servers {
            let waits = server.isRunning && !server.isServing
            server.said.removeAll { !waits || !$0.message.contains(Self.ifAllAreEmpty) }
        }
    }

    /// Returns the steps that give all servers the same list. The manual asks for this, but a server that serves alone
    /// cannot know of the problem and logs no message.
    private func lists() -> [OperatorStep] {
        members.indices.filter { members[$0].list != .all }.map { OperatorStep(.listAll, $0) }
    }

    private func answer(_ refusal: (member: Int, error: StorageError)) -> [OperatorStep] {
        let (index, text) = (refusal.member, refusal.error.description)
        if text.contains("conclave data cancel") { return [OperatorStep(.cancel, index)] }
        let isAboutLogs = text.contains("Set dataLogDir to that") || text.contains("move it, or set dataLogDir")
        return isAboutLogs ? [OperatorStep(.moveLogs, index)] : []
    }

    /// The steps that the latest calls for the operator ask for.
    private func advice() -> [OperatorStep] {
        let isEmpty = newestWrite < 0
        let calls = running.servers.enumerated().flatMap { index, server in
            let calls = server.said.filter {
                // A server that serves calls only on behalf of an Apache member that it keeps out.
                if server.isServing { return $0.level == .error && $0.message.hasPrefix("cluster id mismatch") }
                return $0.kind == .cannotHeal || isEmpty && $0.message.contains(Self.ifAllAreEmpty)
            }
            return calls.suffix(2).map { (index, $0.message) }
        }
        guard !calls.isEmpty else { return [] }
        running.refresh()
        let answers = calls.map(answer).filter { !$0.isEmpty }
        // Giving up a rival history comes first, because it may let the others elect a leader without any loss.
        return answers.first { $0[0].action == .giveUp } ?? answers.first ?? []
    }

    private func answer(_ index: Int, _ text: String) -> [OperatorStep] {
        let holders = members.indices.filter { members[$0].survivingWrites.newest == newestWrite }
        let keeper =
            holders.first { running.servers[$0].isServing } ?? holders.first { members[$0].files.id != nil }
            ?? holders[0]
        let keepsOwn = members[index].files.id == members[keeper].files.id
        let rivals = members.indices.filter { ![nil, members[keeper].files.id].contains(members[$0].files.id) }
        let choice = "To go on with the data of server "
        if let older = members.indices.first(where: { text.contains("\(choice)\($0 + 1)") }) {
            let hasNewest = holders.contains(index)
            let callers = members.indices.filter { running.servers[$0].said.contains { $0.message.contains(choice) } }
            return hasNewest ? [OperatorStep(.wipeVersion2, older)] : callers.map { OperatorStep(.giveUp, $0) }
        }
        if let named = members.indices.first(where: { text.contains("'conclave data recover' on server \($0 + 1)") }) {
            return [OperatorStep(.recover, named)]
        }
        if text.contains("is to rejoin them") || text.contains("To elect the server with the newest data") {
            return [OperatorStep(.acceptLoss, index)]
        }
        if text.contains("conclave data recover ") {
            let isConditional = text.contains("If that is this one")
            return isConditional && !holders.contains(index) ? [] : [OperatorStep(.recover, index)]
        }
        if text.contains("'conclave data give-up' on each server") {
            return keepsOwn ? rivals.map { OperatorStep(.giveUp, $0) } : []
        }
        if text.contains("conclave data give-up ") {
            return (keepsOwn ? rivals : [index]).map { OperatorStep(.giveUp, $0) }
        }
        guard text.contains("restore a backup") else { return [] }
        return members.indices.map { OperatorStep(.cancel, $0) } + [OperatorStep(.restoreAll)]
    }

    private func lastWords(_ refusals: [(member: Int, error: StorageError)]) -> String {
        let waiting = running.servers.filter { $0.isRunning && !$0.isServing }.map { server in
            "S\(server.id): " + (server.said.last { $0.level != .info }?.message ?? "nothing")
        }
        return (refusals.map { "S\($0.member + 1) refuses: \($0.error)" } + waiting).joined(separator: " | ")
    }
}
