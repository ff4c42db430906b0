import ConclaveClient
import ConclaveCore

/// Reads one change, votes on it and decides it.
///
/// Every write is conditional on the version of the change's node that was read. That makes the first decision final,
/// rejects late votes, and makes each method safe to retry after a lost connection.
struct Ballot: Sendable {
    /// A decoded snapshot of the change's node.
    struct Reading: Sendable {
        let record: ChangeRecord
        let stat: Stat

        init(_ node: NodeData, at path: String) throws(ZooKeeperError) {
            record = try ChangeRecord(node.bytes, at: path, of: "a change")
            stat = node.stat
        }

        /// What was left of the timeout when this phase began, by the ensemble's clock.
        var timeLeft: Duration { .milliseconds(record.timeout - max(0, stat.mtime - stat.ctime)) }
        /// Whether the change was aborted before the prepare phase, so that no participant depends on the decision.
        var isAbortedEarly: Bool { record.phase == .aborted && stat.version == 1 }
    }

    private let nodes: AgreementNodes
    private let id: String
    private let client: ZooKeeperClient
    let path: String

    init(_ nodes: AgreementNodes, _ id: String, _ client: ZooKeeperClient) {
        self.nodes = nodes
        self.id = id
        self.client = client
        path = nodes.change(id)
    }

    func read() async throws(ZooKeeperError) -> Reading { try Reading(try await client.data(at: path), at: path) }

    // MARK: Writing

    /// Votes yes in the phase that `reading` shows, unless that phase has ended, and then counts the votes.
    func vote(in reading: Reading, as name: String, _ hold: Hold) async throws(ZooKeeperError) {
        do {
            _ = try await hold.guarded([
                .check(path, version: reading.stat.version), .create(nodes.vote(of: name, on: id), [], acl: nodes.acl),
            ])
        } catch {
            // Ignore the error if the phase has ended or this vote already exists.
            guard error.code == .badVersion || error.code == .nodeExists else { throw error }
        }
        try await count(hold)
    }

    /// Starts the next phase if all participants have voted. The same transaction deletes the votes, so it fails if one
    /// is missing.
    func count(_ hold: Hold) async throws(ZooKeeperError) {
        let reading = try await read()
        var record = reading.record
        guard record.decision == nil, reading.stat.numChildren >= record.participants.count else { return }
        record.phase = record.phase == .asking ? .preparing : .committed
        let votes = record.participants.map { WriteOperation.delete(nodes.vote(of: $0, on: id)) }
        do {
            _ = try await hold.guarded([.setData(path, record.bytes, version: reading.stat.version)] + votes)
        } catch {
            // `badVersion` means that another client has already ended this phase.
            guard error.code == .badVersion else { throw error }
        }
    }

    /// Aborts the change unless it is decided.
    ///
    /// - Parameter reason: the reason to record; `nil` for a timeout, whose reason names the late participants.
    @discardableResult
    func abort(because reason: String?) async throws(ZooKeeperError) -> AgreementDecision {
        var reading = try await read()
        while true {
            var record = reading.record
            if let decision = record.decision { return decision }
            record.reason = if let reason { reason.asRemark } else { try await timeoutReason(reading).asRemark }
            record.phase = .aborted
            do {
                try await client.setData(at: path, to: record.bytes, version: reading.stat.version)
                return .aborted(reason: record.reason ?? "")
            } catch {
                guard error.code == .badVersion else { throw error }
                let newer = try await read()
                guard newer.stat.mzxid != reading.stat.mzxid else { throw error }
                reading = newer
            }
        }
    }

    private func timeoutReason(_ reading: Reading) async throws(ZooKeeperError) -> String {
        let record = reading.record
        let late = try await missingVoters(record)
        let verb = record.phase == .asking ? "answer" : "prepare"
        let what = late.isEmpty ? "it was not decided" : "\(late.joined(separator: ", ")) did not \(verb)"
        var reason = "\(what) within \(record.timeout) ms"
        // This detail is only diagnostic, so a failure to read it must not hold up the abort.
        if record.phase == .asking, let name = late.first, let step = try? await stuckStep(of: name, before: reading) {
            reason += "; \(name) has not finished \(step)"
        }
        return reason
    }

    /// Describes the oldest earlier change that a running participant has not finished; `nil` if none is found.
    private func stuckStep(of name: String, before reading: Reading) async throws(ZooKeeperError) -> String? {
        let ids = try await client.children(of: nodes.inbox(name)).names.filter { !$0.isSameNode(as: id) }
        // Skip a long inbox. Its participant is simply behind, and every change that times out would read all its
        // entries.
        guard (1...RecipeLimits.readBatch.value).contains(ids.count),
            try await !client.childrenIfPresent(of: nodes.lock(name)).isEmpty
        else { return nil }
        let changes = zip(ids, try await client.dataOfMany(ids.map(nodes.change))).compactMap { id, node in
            // The participant reports a change that cannot be decoded when it gets to that change.
            node.flatMap { try? Reading($0, at: id) }.map { (id: id, reading: $0) }
        }
        guard let oldest = changes.min(by: { $0.reading.stat.czxid < $1.reading.stat.czxid }),
            oldest.reading.stat.czxid < reading.stat.czxid
        else { return nil }
        return switch oldest.reading.record.phase {
        case .asking, .preparing: "the change \(oldest.id), which is open"
        case .committed: "the commit of \(oldest.id)"
        case .aborted: "the abort of \(oldest.id)"
        }
    }

    private func missingVoters(_ record: ChangeRecord) async throws(ZooKeeperError) -> [String] {
        let votes = Set(names: try await client.children(of: path).names)
        return record.participants.filter { !votes.contains($0) }
    }

    // MARK: Waiting

    /// Waits for the decision, surviving lost connections, and aborts the change when it times out.
    ///
    /// - Parameters:
    ///   - end: the latest time at which to abort, even if the change's own timeout has not elapsed.
    ///   - isOpen: called with each reading of the change that is undecided and has not timed out.
    func decision(
        by end: Instant = .distantFuture, in attempt: Attempt? = nil, isOpen: (Reading) -> Void = { _ in }
    ) async throws(ZooKeeperError) -> (AgreementDecision, Reading) {
        let attempt = attempt ?? Attempt(client, path)
        var (end, needsWatch) = (end, true)
        return try await attempt.until { () throws(ZooKeeperError) in
            let reading =
                needsWatch ? try Reading(try await attempt.watchData(at: path), at: path) : try await read()
            if let decision = reading.record.decision { return (decision, reading) }
            // After the prepare phase the next write is the final decision, so reading that write needs no new
            // watch.
            needsWatch = reading.record.phase == .asking
            let now = client.runtime.now
            end = min(end, now.advanced(by: reading.timeLeft))
            if now < end {
                isOpen(reading)
                if try await attempt.wait(upTo: end.duration(since: now)) != nil { return nil }
            }
            try await abort(because: nil)
            needsWatch = false
            return nil
        }
    }

    func untilCarriedOut(_ attempt: Attempt) async throws(ZooKeeperError) -> AgreementDecision {
        let (decision, reading) = try await decision(in: attempt)
        for name in reading.record.participants {
            while try await attempt.watchExists(nodes.entry(of: name, for: id)) != nil { _ = try await attempt.wait() }
        }
        return decision
    }

    func status() async throws(ZooKeeperError) -> AgreementStatus {
        let reading = try await read()
        let record = reading.record
        var names = record.decision == nil ? try await missingVoters(record) : []
        for name in record.participants where record.decision != nil {
            if try await client.exists(nodes.entry(of: name, for: id)) != nil { names.append(name) }
        }
        return AgreementStatus(
            id: id, phase: record.phase, decision: record.decision, participants: record.participants,
            waitingFor: names,
            proposedMilliseconds: reading.stat.ctime)
    }
}
