import ConclaveStorage

/// One thing that an operator does to a stopped ensemble of three members. Its name is, for example, `wipe:2`,
/// `restore-all` or, with a crash, `start-only:1@17`.
package struct OperatorStep: Hashable, Sendable, CustomStringConvertible {
    enum Action: String, CaseIterable, Sendable {
        case recover, cancel, restore, wipe, start
        case continueAlone = "continue-alone"
        case giveUp = "give-up"
        case acceptLoss = "accept-loss"
        case restoreAll = "restore-all"
        case wipeVersion2 = "wipe-version-2"
        case oldCopy = "old-copy"
        /// Moves the logs to a directory of their own, and sets `dataLogDir`.
        case moveLogs = "move-logs"
        /// Removes `dataLogDir` from the configuration, and leaves the logs where they are.
        case oldConfiguration = "old-configuration"
        /// Removes all `server.N` lines, so that the server runs standalone.
        case listNone = "list-none"
        case listSelf = "list-self"
        case listAll = "list-all"
        case startOnly = "start-only"
        case startWithout = "start-without"
        /// Starts the two other members, and starts this member only after clients have used them.
        case startLate = "start-late"
        /// Replaces the disk with that of a new server which has run standalone and stored one node.
        case tryAlone = "try-alone"
        /// As the first step: Apache's servers have written the history, and this member is the first to run Conclave.
        case migrateFirst = "migrate-first"
        /// As the first step: Apache's servers have written the history, and only this member still runs Apache's.
        case migrateOthers = "migrate-others"
        /// As the first step: Apache's server takes this member's place, after it has run standalone and stored a node.
        case triedApache = "tried-apache"
        /// As the first step: Apache's server takes this member's place, from an ensemble that no client has used.
        case unwrittenApache = "unwritten-apache"
        /// As the first step: the others are restored and take a write, and Apache's server gets this member's files.
        case staleApache = "stale-apache"
        /// As the first step: the members keep their logs on a second volume, and have a snapshot of every write.
        case separateLogs = "separate-logs"
        case loseLogs = "lose-logs"
        /// As the first step: a month passes, so that the clock outweighs the margin of a recovery.
        case age
        /// Replaces the disks of the two other members.
        case wipeOthers = "wipe-others"
        /// Like `start-late`, after the two other members have been started twice without this one. If both are wiped,
        /// the operator permits their first start.
        case startMuchLater = "start-much-later"
        /// As the first step: the ensemble is recovered from member 3 and takes a write. Its disks from just before
        /// that become the old copies.
        case outliveDisks = "outlive-disks"

        /// Whether the action can only be the first step.
        var isOpening: Bool {
            [
                .migrateFirst, .migrateOthers, .separateLogs, .age, .outliveDisks, .triedApache, .unwrittenApache,
                .staleApache,
            ]
            .contains(self)
        }
        var decision: Decision? { Decision(rawValue: rawValue) }
        var namesMember: Bool { ![.start, .restoreAll, .separateLogs, .age, .outliveDisks].contains(self) }
        var isStart: Bool { [.start, .startOnly, .startWithout, .startLate].contains(self) }
    }

    let action: Action
    /// The member's index, which is its id minus one. It is 0 if the action names no member.
    let member: Int
    /// Which of the step's possible crashes interrupts it.
    var crash: Int?

    init(_ action: Action, _ member: Int = 0) { (self.action, self.member) = (action, member) }

    package init?(_ name: some StringProtocol) {
        let parts = name.split(separator: "@")
        let plain = Self.all(of: Action.allCases).first { $0.description == String(parts.first ?? "") }
        guard let plain, parts.count == 1 || parts.count == 2 && UInt16(parts[1]) != nil else { return nil }
        self = plain
        if parts.count == 2 { crash = Int(parts[1]) }
    }

    static func all(of actions: [Action]) -> [OperatorStep] {
        actions.flatMap { action in (0..<(action.namesMember ? 3 : 1)).map { OperatorStep(action, $0) } }
    }

    package var description: String {
        action.rawValue + (action.namesMember ? ":\(member + 1)" : "") + (crash.map { "@\($0)" } ?? "")
    }
}
