import ConclaveCore
import ConclaveIdentity
import ConclaveTLS

/// Says what is wrong with one set of keys, what a reload has done, and in time that something ends.
struct CertificateWatch {
    let store: Gatekeeper.Store
    /// As of the last reload.
    private(set) var deadlines: [TLSDeadline]
    private var warned: [TLSDeadline.Kind: (of: TLSDeadline, at: CalendarTime)] = [:]

    init(_ store: Gatekeeper.Store) {
        self.store = store
        deadlines = TLSDeadline.all(in: store.source.context)
    }

    /// At most one a day for the same thing.
    mutating func warnings(at now: CalendarTime) -> [ServerEvent] {
        deadlines.compactMap { deadline in
            guard deadline.warningStart <= now else { return nil }
            let hasEnded = deadline.end < now
            if let last = warned[deadline.kind], last.of == deadline, now < last.at.adding(days: 1),
                hasEnded == (deadline.end < last.at)
            {
                return nil
            }
            warned[deadline.kind] = (deadline, now)
            // A CA that has ended may just have been left in a store.
            return ServerEvent(
                hasEnded && deadline.kind != .authority ? .error : .warning,
                "\(deadline.what) \(hasEnded ? "expired" : "expires") on \(deadline.end)", .certificateEnding)
        }
    }

    mutating func events(of change: TLSSource.Change) -> [ServerEvent] {
        var events = change.remarks.map { ServerEvent(.warning, $0) }
        if change.isReloaded {
            deadlines = TLSDeadline.all(in: store.source.context)
            events.append(
                ServerEvent(.info, "new \(store.name) connections use the changed stores", .certificateReloaded))
        }
        if let problem = change.problem {
            let what = change.isReloaded ? "one old store" : "the old stores"
            events.append(ServerEvent(.warning, "\(store.name) connections go on with \(what): \(problem)"))
        }
        return events
    }
}
