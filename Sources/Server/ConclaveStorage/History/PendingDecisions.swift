import ConclaveCore

/// The operator's decisions that wait in a data directory for the server's next start.
package struct PendingDecisions<D: Disk> {
    /// A decision as a start would find it.
    package struct Pending: Sendable {
        package let decision: Decision
        /// The terms, or `nil` if the file is empty.
        package let terms: DecisionTerms?
        /// Why the decision no longer applies, as the end of a sentence that begins with "it"; `nil` if it applies.
        package let objection: String?

        /// Returns ``objection``, or the objection that the decision has lapsed.
        package func objection(at time: WallTime) -> String? {
            guard objection == nil, let deadline = terms?.deadline, time.milliseconds > deadline.milliseconds else {
                return objection
            }
            return "was recorded while the server was running, and the server was not restarted in time"
        }
    }

    private let directory: DataDirectory
    private var volume: Volume<D>

    package init(dataDirectory: String, disk: D) {
        self.init(DataDirectory(dataDirectory: dataDirectory, logDirectory: dataDirectory), Volume(disk: disk))
    }

    init(_ directory: DataDirectory, _ volume: Volume<D>) {
        self.directory = directory
        self.volume = volume
    }

    package var disk: D { volume.disk }

    package mutating func history() throws(StorageError) -> HistoryRecord? {
        try HistoryRecord.read(in: directory.snapshots, &volume)
    }

    package mutating func all() throws(StorageError) -> [Pending] {
        var found: [Pending] = []
        for decision in Decision.allCases where try decision.isPending(in: directory, &volume) {
            let terms = try DecisionTerms.read(decision.path(in: directory), &volume)
            found.append(Pending(decision: decision, terms: terms, objection: try objection(to: decision, terms)))
        }
        return found
    }

    /// Whether a crash has interrupted a decision that had already taken effect. The next start completes it.
    package mutating func isInterrupted() throws(StorageError) -> Bool {
        try HistoryExchange<D>(directory: directory).isInterrupted(&volume)
    }

    /// Records a decision for the history that is in the directory now.
    ///
    /// - Throws: `.misuse` if a pending decision excludes this one.
    package mutating func record(_ decision: Decision, _ terms: DecisionTerms = DecisionTerms()) throws(StorageError) {
        try refuseInterruption()
        if let other = try all().first(where: { $0.objection == nil && $0.decision.excludes(decision) }) {
            throw StorageError(
                .misuse,
                "\(other.decision.rawValue) and \(decision.rawValue) exclude each other; run 'conclave data cancel' first"
            )
        }
        var terms = terms
        (terms.clusterID, terms.currentEpoch) = (try history()?.claim.id, try currentEpoch())
        do throws(StorageError) {
            try volume.publish(terms.bytes, as: decision.fileName, in: directory.root)
        } catch {
            // An empty file still fits on a full disk.
            guard error.code == .full, decision != .recover else { throw error }
            try volume.publish([], as: decision.fileName, in: directory.root)
        }
    }

    /// Withdraws all decisions.
    package mutating func cancel() throws(StorageError) {
        try refuseInterruption()
        for decision in Decision.allCases { try decision.remove(from: directory, &volume) }
    }

    private mutating func refuseInterruption() throws(StorageError) {
        guard try isInterrupted() else { return }
        throw StorageError(
            .misuse, file: directory.root, "the server was stopped while it carried out a decision",
            advice: "Start the server, which completes that decision")
    }

    private mutating func objection(to decision: Decision, _ terms: DecisionTerms?) throws(StorageError) -> String? {
        guard let terms else {
            let isEmpty = try volume.readSmallFile(decision.path(in: directory), limit: 16 << 20)?.isEmpty == true
            return isEmpty && decision != .recover ? nil : "is corrupt"
        }
        let id = try history()?.claim.id
        guard id == terms.clusterID else {
            let name = { (id: ClusterID?) in id.map { "cluster id \($0)" } ?? "no cluster id" }
            return "was made for data with \(name(terms.clusterID)), and the data here has \(name(id))"
        }
        guard decision == .recover, try currentEpoch() != terms.currentEpoch else { return nil }
        return "was made for an ensemble without a leader, and this server has had a leader since"
    }

    private mutating func currentEpoch() throws(StorageError) -> Int64 {
        try MemberFiles<D>(directory).readIntactEpoch(FileName.currentEpoch, &volume)
    }
}
