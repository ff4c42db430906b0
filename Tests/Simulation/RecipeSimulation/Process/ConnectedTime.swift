import ConclaveCore

/// How long a process has had a connection, in nanoseconds of its own clock.
struct ConnectedTime: Sendable {
    private(set) var total: Int64 = 0
    /// The total at the last event before more than this was committed.
    private var marks: [(committed: Zxid, total: Int64)] = []
    /// The last event, if it left the process connected.
    var since: Instant?

    /// An event begins.
    mutating func advance(to now: Instant, committed: Zxid) {
        if let since { total += now.nanoseconds - since.nanoseconds }
        if marks.last?.committed == committed { marks.removeLast() }
        marks.append((committed, total))
    }

    /// No more than the total at the moment at which a transaction was committed.
    func total(before zxid: Zxid) -> Int64 { marks.last { $0.committed < zxid }?.total ?? 0 }
}
