extension Limits {
    private static let needsLeader = "The server heals only from a leader."

    package static let repairedEntry = Limit(
        "log entry that is repaired without a leader", 500 << 10, .bytes, beyond: needsLeader,
        reason: "It has to fit into one message of an election.")

    package static let damagedStretch = Limit(
        "corrupt range of a log", 4 << 20, .bytes, beyond: needsLeader,
        reason: "The search for the next intact entry goes byte by byte.")

    package static let damagedStretches = Limit(
        "corrupt ranges in one log", 100, .items, beyond: needsLeader,
        reason: "More corruption means that the disk must be replaced.")

    package static let repairedBytes = Limit(
        "corrupt ranges of all logs together", 16 << 20, .bytes, beyond: needsLeader,
        reason: "The entries wait in memory until they are written.")

    package static let keptLogTails = Limit(
        "truncated ends of logs in `conclave.replaced`", 16, .items, beyond: "The oldest is deleted.",
        reason: "Each failover can leave one. Writes that a leader has provably lost are kept separately.")

    package static let epochHistory = Limit(
        "epochs whose beginning a server remembers", 64, .items,
        beyond: "Copies that diverged before these epochs cannot be told apart.",
        reason: "The list of epochs is sent in one packet.")

    package static let backupCatalog = Limit(
        "catalog of a backup", 64 << 20, .bytes, beyond: "The backup cannot be opened. `--keep` removes old parts.",
        reason: "Room for about 600,000 snapshots and logs.")

    package static let mirroredBytes = Limit(
        "subtrees of a mirror", 256 << 20, .bytes, setting: "--max-size", beyond: "The mirror ends.",
        reason: "The mirror keeps the subtrees in memory, and two copies during a comparison.")

    package static let mirroredNode = Limit(
        "mirrored node, with its path and its readers", 1_040_000, .bytes,
        beyond: "The mirror warns, and skips the node and its subtree.",
        reason: "It has to fit into a request of the default size.")

    static let ofRecovery: [(title: String, limits: [Limit])] = [
        ("Repair without a leader", [repairedEntry, damagedStretch, damagedStretches, repairedBytes]),
        ("Histories", [keptLogTails, epochHistory]),
        ("Backups and mirrors", [backupCatalog, mirroredBytes, mirroredNode]),
    ]
}
