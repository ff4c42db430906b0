import ConclaveCore

/// Checks everything that clients saw against what the servers committed.
///
/// The committed history fixes the order of writes, so no search is needed. An answered write has the zxid of its
/// answer. A write whose answer was lost is either found in the history or never happened. The judge then replays the
/// history in a reference model and compares the answers.
///
/// Source: a search for a linearization (Wing and Gong 1993, Lowe 2017) is needed only where the order is unknown; see
/// ``LinearizabilitySearch`` for that case.
package struct HistoryJudge<Model: ReferenceModel> {
    package typealias Record = ClientRecord<Model.Request, Model.Response, Model.WatchKey>

    /// A violation. It has no time, because it concerns the whole history.
    package struct Finding: Equatable, Sendable {
        package let rule: String
        package let detail: String
    }

    /// A write, a read, the end of a session or the removal of a node, placed at its zxid.
    struct Event {
        enum What {
            case write(record: Int, operation: Int)
            case sessionEnd(SessionID)
            case removal(String)
            case read(record: Int, operation: Int)
        }

        var zxid: Zxid
        /// Writes come before reads of the same zxid.
        var isRead: Bool
        var moment: UInt64
        var what: What
    }

    struct RequestKey: Hashable {
        var session: SessionID
        var cxid: Int32
    }

    let committed: [LogEntry]
    let records: [Record]

    package init(committed: [LogEntry], records: [Record]) {
        self.committed = committed
        self.records = records
    }

    /// Returns the first violation, or `nil` if the history is correct.
    package func judge() -> Finding? {
        var timeline: [Event] = []
        if let finding = arrange(&timeline) { return finding }
        return checkRealTime(timeline) ?? checkSessions() ?? checkStrongReads(timeline) ?? replay(timeline)
    }

    /// Builds the timeline of all events, sorted by zxid.
    private func arrange(_ timeline: inout [Event]) -> Finding? {
        // This dictionary is never iterated, so its order cannot affect the result.
        var writes: [RequestKey: (record: Int, operation: Int)] = [:]
        for (number, record) in records.enumerated() {
            for (index, operation) in record.operations.enumerated() {
                if operation.isWrite {
                    let key = RequestKey(session: operation.session, cxid: operation.cxid)
                    guard writes.updateValue((number, index), forKey: key) == nil else {
                        preconditionFailure("the workload used request \(key) twice")
                    }
                } else if let answer = operation.answer {
                    timeline.append(
                        Event(
                            zxid: answer.zxid, isRead: true, moment: answer.moment,
                            what: .read(record: number, operation: index)))
                }
            }
        }
        var answered = 0
        for entry in committed {
            switch entry.kind {
            case .other:
                guard let path = entry.removed else { continue }
                timeline.append(Event(zxid: entry.zxid, isRead: false, moment: 0, what: .removal(path)))
            case .request:
                let key = RequestKey(session: entry.session, cxid: entry.cxid)
                guard let write = writes[key] else {
                    return Finding(
                        rule: "nothing happens that nobody asked for",
                        detail: "\(entry.zxid): request \(entry.cxid) of session \(entry.session)")
                }
                let operation = records[write.record].operations[write.operation]
                if let answer = operation.answer {
                    answered += 1
                    guard answer.zxid == entry.zxid else {
                        return Finding(
                            rule: "an answered write is committed",
                            detail: "request \(entry.cxid) of session \(entry.session) was answered as \(answer.zxid), "
                                + "but stands at \(entry.zxid)")
                    }
                }
                timeline.append(
                    Event(
                        zxid: entry.zxid, isRead: false, moment: operation.askedAt,
                        what: .write(record: write.record, operation: write.operation)))
            case .closeSession:
                timeline.append(
                    Event(zxid: entry.zxid, isRead: false, moment: 0, what: .sessionEnd(entry.session)))
            }
        }
        let expected = records.reduce(0) { sum, record in
            sum + record.operations.count { $0.isWrite && $0.answer != nil }
        }
        guard answered == expected else {
            return Finding(
                rule: "an answered write is committed",
                detail: "\(expected) writes were answered, \(answered) of them are in the history")
        }
        timeline.sort { ($0.zxid, $0.isRead ? 1 : 0, $0.moment) < ($1.zxid, $1.isRead ? 1 : 0, $1.moment) }
        return nil
    }

    /// Checks that a write that began after another write was answered comes later in the history.
    private func checkRealTime(_ timeline: [Event]) -> Finding? {
        var latest: (askedAt: UInt64, zxid: Zxid) = (0, .zero)
        for event in timeline {
            guard case .write(let record, let index) = event.what else { continue }
            let operation = records[record].operations[index]
            if let answer = operation.answer, answer.moment < latest.askedAt {
                return Finding(
                    rule: "writes take effect between question and answer",
                    detail: "\(event.zxid) was answered before \(latest.zxid) was asked for, which has the lower number"
                )
            }
            if operation.askedAt > latest.askedAt { latest = (operation.askedAt, event.zxid) }
        }
        return nil
    }

    /// Checks that a strong read returns a state at least as new as any that a client had seen before the read was
    /// sent.
    private func checkStrongReads(_ timeline: [Event]) -> Finding? {
        var latest: (askedAt: UInt64, zxid: Zxid) = (0, .zero)
        /// The value of `latest` before the most recent change. A new epoch raises the zxid, but does not count as a
        /// change.
        var outdated = latest
        for event in timeline {
            if !event.isRead { outdated = latest }
            switch event.what {
            case .sessionEnd, .removal: continue
            case .write(let record, let index), .read(let record, let index):
                let operation = records[record].operations[index]
                guard let answer = operation.answer else { continue }
                if answer.moment < outdated.askedAt {
                    return Finding(
                        rule: "a strong read is never old",
                        detail: "it was answered at \(outdated.zxid), and asked for after \(event.zxid) had been shown")
                }
                if Model.isStrong(operation.request), operation.askedAt > latest.askedAt {
                    latest = (operation.askedAt, event.zxid)
                }
            }
        }
        return nil
    }

    // MARK: Sessions

    /// Checks that a session's answers come in the order of its requests, and that it never sees an older state than
    /// before.
    private func checkSessions() -> Finding? {
        for record in records {
            var session = SessionID.none
            var last: (moment: UInt64, zxid: Zxid, isWrite: Bool) = (0, .zero, false)
            for operation in record.operations {
                if operation.session != session {
                    session = operation.session
                    last = (0, .zero, false)
                }
                guard let answer = operation.answer else { continue }
                if answer.moment < last.moment {
                    return Finding(
                        rule: "a session's answers come in the order of its requests",
                        detail: "request \(operation.cxid) of session \(session) was answered before an earlier one")
                }
                if answer.zxid < last.zxid || (operation.isWrite && answer.zxid == last.zxid) {
                    return Finding(
                        rule: "a session never goes back",
                        detail: "request \(operation.cxid) of session \(session) was answered at \(answer.zxid) after "
                            + "\(last.zxid)")
                }
                last = (answer.moment, answer.zxid, operation.isWrite)
            }
        }
        return nil
    }

    // MARK: Replay

    private func replay(_ timeline: [Event]) -> Finding? {
        var model = Model()
        var watches = WatchJudge<Model>(records)
        for event in timeline {
            switch event.what {
            case .write(let record, let index):
                let operation = records[record].operations[index]
                let response = model.perform(operation.request, session: operation.session, zxid: event.zxid)
                if let answer = operation.answer, answer.response != response {
                    return Finding(
                        rule: "answers are those of one server without faults",
                        detail: "\(event.zxid): \(operation.request) of session \(operation.session) was answered with "
                            + "\(answer.response), not \(response)")
                }
                watches.changed(model.takeChanges(), at: event.zxid)
            case .sessionEnd(let session):
                model.close(session, zxid: event.zxid)
                watches.changed(model.takeChanges(), at: event.zxid)
            case .removal(let path):
                model.remove(path, zxid: event.zxid)
                watches.changed(model.takeChanges(), at: event.zxid)
            case .read(let record, let index):
                let operation = records[record].operations[index]
                let response = model.read(operation.request, session: operation.session)
                if let answer = operation.answer, answer.response != response {
                    return Finding(
                        rule: "a read shows the state at its zxid",
                        detail: "\(event.zxid): \(operation.request) of session \(operation.session) was answered with "
                            + "\(answer.response), not \(response)")
                }
            }
        }
        return watches.judge()
    }
}
