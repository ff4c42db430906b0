import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree

/// Recovers the data that a server has lost or found corrupt.
///
/// The server synchronises with a leader if the other servers have elected one. Otherwise it fetches the corrupt log
/// entries from any voter. If neither works, the ``AdviceAlarm`` calls for the operator.
struct Healing: Sendable {
    /// The work that is due at ``nextDeadline``.
    enum Duty {
        case ask(for: [Zxid])
        /// All missing entries have arrived, so storage can repair the log.
        case repair(StorageStep)
    }

    /// The delay before the first repair request. A request makes peers read whole logs, and an existing leader is
    /// found within this time.
    private static let firstGapMilliseconds: Int64 = 500
    private static let longestGapMilliseconds: Int64 = 16_000

    /// The corrupt ranges of the log that peers may be able to fill. The list is emptied after one repair attempt.
    private var holes: [LogHole] = []
    private var entries: [Zxid: [UInt8]] = [:]
    private(set) var nextDeadline = Instant.distantFuture
    private var questionGap = firstGapMilliseconds

    private var missing: [Zxid] { holes.flatMap(\.zxids).filter { entries[$0] == nil } }

    // MARK: Events

    /// Starts healing if recovery has found the data missing, corrupt or copied from another server.
    mutating func assess(_ data: MemberData, _ member: inout Member) {
        become(data.soundness, &member)
        switch data.soundness {
        case .whole, .empty: break
        case .borrowed(let owner):
            awaitHealing(.warning, "has the files of server \(owner)", or: "all voters are reachable, or ", &member)
        case .blank: awaitHealing(.info, "has no data", &member)
        case .fetching: awaitHealing(.warning, "was stopped while it was recovering its data", &member)
        case .damaged(let error, _):
            awaitHealing(.warning, "has detected data corruption: \(error.withoutAdvice)", &member)
        }
    }

    /// Starts healing because the election has shown that other servers have data while this server is empty.
    mutating func foundHistory(_ member: inout Member) {
        member.updateHistory { [others = member.membership.otherVoters] in $0.mayHaveMet(others) }
        become(.blank, &member)
        awaitHealing(.info, "has no data, but other servers do", &member)
    }

    /// Continues with an empty tree, after storage has set this server's files aside for a recovered history.
    mutating func leftHistory(_ tree: DataTree, keptIn: String?, _ member: inout Member) {
        let other = member.history.finishJoining()
        member.log.savedAcceptedEpoch(0)
        member.log.savedCurrentEpoch(0)
        member.log.replace(endingAt: .zero)
        member.server.replace(tree)
        member.candidacy.dropDecision()
        member.elector.greeting = member.history.greeting
        member.elector.forgetPeerHistories()
        member.elector.awaitHistory()
        if let keptIn { member.actions.log(.warning, "this server has moved its files to \(keptIn)") }
        guard other?.fork?.awaitsQuorum == true else { return foundHistory(&member) }
        become(.whole, &member)
    }

    mutating func healed(_ how: String, _ member: inout Member) {
        member.actions.log(.info, "this server \(how), and votes from now on", .healed)
        become(.whole, &member)
    }

    mutating func beganHealing(aside: [String], _ member: inout Member) {
        become(.fetching, &member)
        if !aside.isEmpty {
            member.actions.log(.warning, "this server has moved its files to \(aside.joined(separator: " and "))")
        }
    }

    /// Marks a previously empty server as intact, now that it has stored an epoch.
    mutating func savedEpoch(_ member: inout Member) {
        if member.soundness == .empty || member.elector.memory == .new { become(.whole, &member) }
    }

    /// Sends the repair requests that are due while the server has no leader.
    /// - Returns: whether storage has been asked to repair the log.
    mutating func tick(_ member: inout Member) -> Bool {
        switch member.isHealing && !member.history.isSuperseded ? tick(now: member.now) : nil {
        case .ask(let zxids) where member.candidacy.decision == nil:
            for voter in member.membership.configuration.voters { send(.wanted(zxids), to: voter, &member) }
        case .repair(let step) where member.candidacy.decision == nil:
            member.storage.add(step)
            return true
        case .ask, .repair, nil: break
        }
        return false
    }

    mutating func received(_ message: RepairMessage, from other: ServerID, _ member: inout Member) {
        switch message {
        case .wanted(let zxids): member.storage.search(zxids, for: other)
        case .found(let entries): received(entries, now: member.now)
        }
    }

    func found(_ entries: [RepairMessage.Entry], _ member: inout Member) {
        let asker = member.storage.searched()
        if !entries.isEmpty { send(.found(entries), to: asker, &member) }
    }

    mutating func filledHoles(_ data: MemberData, _ tree: DataTree, _ member: inout Member) {
        defer { become(data.soundness, &member) }
        // Discard any election result from during the repair, because it assumed that this server has no data.
        member.candidacy.dropDecision()
        if case .damaged(let error, _) = data.soundness {
            return member.actions.log(
                .warning, "log repair failed with the entries from other servers: \(error.withoutAdvice)")
        }
        for warning in data.recovered.warnings { member.actions.log(.warning, warning) }
        let text = "this server has repaired its log; entries fetched from other servers: \(entries.count)"
        member.actions.log(.info, text, .healed)
        member.log.savedAcceptedEpoch(data.epochs.accepted)
        member.log.savedCurrentEpoch(data.epochs.current)
        member.server.replace(tree)
        member.log.replace(endingAt: tree.lastProcessed)
        member.snapshots.isDue = true
    }

    private func send(_ message: RepairMessage, to other: ServerID, _ member: inout Member) {
        if let link = member.elector.links.link(to: other) { member.actions.append(.link(.send(link, message.frame))) }
    }

    private mutating func awaitHealing(
        _ level: EventLevel, _ reason: String, or other: String = "", _ member: inout Member
    ) {
        member.actions.log(
            level, "this server \(reason); it cannot vote until \(other)the others have brought it up to date", .healing
        )
        member.history.alarm.awaitHealing(member.options, now: member.now)
        begin(member.soundness, now: member.now)
    }

    private mutating func become(_ soundness: DataIntegrity, _ member: inout Member) {
        (holes, entries, nextDeadline) = ([], [:], .distantFuture)
        member.setSoundness(soundness)
    }

    // MARK: The schedule of repair requests

    /// Schedules the first repair request.
    mutating func begin(_ soundness: DataIntegrity, now: Instant) {
        guard case .damaged(_, let holes) = soundness, !holes.isEmpty else { return }
        (self.holes, nextDeadline) = (holes, now.advanced(byMilliseconds: questionGap))
    }

    mutating func tick(now: Instant) -> Duty? {
        guard now >= nextDeadline else { return nil }
        nextDeadline = now.advanced(byMilliseconds: questionGap)
        questionGap = min(2 * questionGap, Self.longestGapMilliseconds)
        let wanted = Array(missing.prefix(RepairMessage.countLimit))
        return wanted.isEmpty ? .repair(.fillHoles(holes, entries)) : .ask(for: wanted)
    }

    /// Keeps the received entries that are still missing, up to the total size of the holes.
    mutating func received(_ found: [RepairMessage.Entry], now: Instant) {
        var missing = Set(missing)
        var room = holes.reduce(0) { $0 + $1.byteCount } - entries.values.reduce(0) { $0 + $1.count }
        for entry in found where entry.bytes.count <= room && missing.remove(entry.zxid) != nil {
            entries[entry.zxid] = entry.bytes
            room -= entry.bytes.count
            (nextDeadline, questionGap) = (now, Self.firstGapMilliseconds)
        }
    }
}
