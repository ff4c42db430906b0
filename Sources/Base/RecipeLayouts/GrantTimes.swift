/// Works out when a lock's holders were granted the lock, from the times at which their predecessors left. The console
/// and `conclave inspect` both use it. A lock delay counts as part of the hold, because no server sees its end.
package struct GrantTimes {
    private var lastDeparture = Int64.min

    package init() {}

    /// Returns when the next holder was granted the lock, or `nil` if that is unknown. Pass the holders in the order of
    /// the queue. All times are milliseconds since 1970.
    ///
    /// - Parameters:
    ///   - number: the sequence number of the holder's node, or a negative number if it has none.
    ///   - created: when the holder's node was created.
    ///   - departure: when a predecessor of the node last left, 0 if none has, or `nil` if the server does not know.
    package mutating func next(number: Int, isShared: Bool, created: Int64, departure: Int64?) -> Int64? {
        guard number > 0 else { return created }
        guard let departure else { return nil }
        lastDeparture = max(lastDeparture, departure)
        if departure > 0, !isShared { return departure }
        // It is unknown whether a reader had to wait for a predecessor that left. The creation time is the grant time
        // only if no predecessor has left since.
        return lastDeparture < created ? created : nil
    }
}
