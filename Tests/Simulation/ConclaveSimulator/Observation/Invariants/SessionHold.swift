import ConclaveCore

/// No session ends while its client may still believe it to be alive, and no client begins to believe that an ended
/// session is alive.
///
/// Source: S5 of the safety statement, `Safety.md`. A session ends when its closing transaction is committed, so the
/// decision of a deposed leader ends no session. A client that has released its session no longer relies on it.
struct SessionHold: Invariant {
    static let name = "no session ends while its client may believe in it"

    // This set is never iterated, so its order cannot affect the run.
    private var ended: Set<SessionID> = []

    mutating func check(_ step: ClusterView.Step, _ view: ClusterView) -> String? {
        if case .held(let session, _) = step.observation {
            guard ended.contains(session), let hold = view.holds[session], step.time < hold.until else { return nil }
            return "its client believes in session \(session), which has ended, for another "
                + "\((hold.until - step.time) / 1_000) µs"
        }
        for depth in step.newlyCommitted {
            let entry = view.tree[view.committed[depth]]
            guard entry.kind == .closeSession else { continue }
            ended.insert(entry.session)
            guard let hold = view.holds[entry.session], step.time < hold.until else { continue }
            let early = (hold.until - step.time) / 1_000
            return
                "session \(entry.session) was ended by \(entry.zxid), \(early) µs before the end of its client's window"
        }
        return nil
    }
}
