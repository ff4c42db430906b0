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

        var isMigration: Bool { self == .migrateFirst || self == .migrateOthers }
        var decision: Decision? { Decision(rawValue: rawValue) }
        var namesMember: Bool { self != .start && self != .restoreAll }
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
