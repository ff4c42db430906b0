import ConclaveCore

/// How long a process has had a connection, in nanoseconds of its own clock.
struct ConnectedTime: Sendable {
    private(set) var total: Int64 = 0
    /// For each committed zxid, the total at the last event before a later zxid was committed.
    private var marks: [(committed: Zxid, total: Int64)] = []
    /// The time of the last event, if that event left the process connected.
    var since: Instant?

    /// Updates the total at the start of an event.
    mutating func advance(to now: Instant, committed: Zxid) {
        if let since { total += now.nanoseconds - since.nanoseconds }
        if marks.last?.committed == committed { marks.removeLast() }
        marks.append((committed, total))
    }

    /// Returns a lower bound of the total at the moment at which the transaction was committed.
    func total(before zxid: Zxid) -> Int64 { marks.last { $0.committed < zxid }?.total ?? 0 }
}
