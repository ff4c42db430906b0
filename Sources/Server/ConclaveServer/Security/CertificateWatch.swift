import ConclaveCore
import ConclaveIdentity
import ConclaveTLS

/// Produces the log events for one set of TLS stores: reload results, and advance warnings of expiry.
struct CertificateWatch {
    let store: Gatekeeper.Store
    /// The expiry dates found in the stores when they were last loaded.
    private(set) var deadlines: [TLSDeadline]
    private var warned: [TLSDeadline.Kind: (of: TLSDeadline, at: CalendarTime)] = [:]

    init(_ store: Gatekeeper.Store) {
        self.store = store
        deadlines = TLSDeadline.all(in: store.source.context)
    }

    /// Returns the expiry warnings that are due. The same warning is repeated at most once a day.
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
            // An expired CA certificate is only a warning, because it may be an unused leftover in the trust store.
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
            events.append(ServerEvent(.warning, "\(store.name) connections keep using \(what): \(problem)"))
        }
        return events
    }
}
