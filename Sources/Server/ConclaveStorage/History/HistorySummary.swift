import ConclaveCore

/// A description of the sender's transaction history, appended to each vote. Apache ZooKeeper ignores it.
///
/// ```
/// long id, 0 for none | boolean hadOneVoter | long epoch, -1 for none | long zxid
/// | int count, -1 for unknown | long server …
/// | long last zxid | long its time, 0 if unknown | int count | long ancestor …
/// | int highest epoch | boolean hasFork | fork
/// | origin, 0 for none | long proven zxid, only from a damaged server
/// ```
///
/// The last three lines are optional.
package struct HistorySummary: Equatable, Sendable {
    /// The last epoch and zxid of a history. Values are ordered as in an election, so the more up-to-date history is
    /// greater.
    package struct End: Comparable, Sendable {
        package let epoch: Int64
        package let zxid: Zxid

        package init(epoch: Int64, zxid: Zxid) {
            self.epoch = epoch
            self.zxid = zxid
        }

        package static let empty = End(epoch: 0, zxid: .zero)

        package static func < (left: End, right: End) -> Bool { (left.epoch, left.zxid) < (right.epoch, right.zxid) }
    }

    /// A server's newest transaction, by which an operator can choose between two histories.
    package struct LastWrite: Equatable, Sendable, CustomStringConvertible {
        package let zxid: Zxid
        package let time: WallTime?

        package init(_ zxid: Zxid, at time: WallTime?) { (self.zxid, self.time) = (zxid, time) }

        init(from reader: inout ByteReader) throws(DecodingError) {
            let (zxid, time) = (try reader.readInt64(), try reader.readInt64())
            self.init(Zxid(rawValue: zxid), at: time == 0 ? nil : WallTime(milliseconds: time))
        }

        func encode(into writer: inout ByteWriter) {
            writer.writeInt64(zxid.rawValue)
            writer.writeInt64(time?.milliseconds ?? 0)
        }

        /// Whether this write follows `other` in a history with the same cluster id. The time counts too,
        /// because a majority that starts from old disks uses epoch numbers again.
        package func isLater(than other: LastWrite) -> Bool {
            guard zxid <= other.zxid else { return true }
            guard let time, let otherTime = other.time else { return false }
            return time.milliseconds > otherTime.milliseconds
        }

        package var description: String {
            // The time comes from another server, so it may be any number.
            guard let second = time.map({ $0.milliseconds / 1_000 }), (0..<1 << 37).contains(second) else {
                return "last zxid \(zxid)"
            }
            return "last zxid \(zxid) at \(CalendarDay.javaText(second: second))"
        }
    }

    /// The maximum number of ``ancestors``. Only the newest are kept.
    package static let ancestorLimit = 8
    /// The maximum length of ``met``. Beyond it, the list becomes `nil`, which means unknown.
    package static let metLimit = 256

    /// The id of the sender's history, or `nil` until a quorum has stored that id.
    package var id: ClusterID?
    /// Whether a single voter committed this entire history on its own. If so, no other server can have lost a
    /// transaction that it acknowledged.
    package var hadOneVoter = false
    /// The end of the history in the sender's files. The vote does not reveal this if the files were copied from
    /// another server or the sender is not standing as a candidate.
    package var end: End?
    /// Every server that the sender has ever heard from or chosen as its leader, or `nil` if that is unknown.
    package var met: [ServerID]?
    package var lastWrite: LastWrite?
    /// The ids of earlier histories that an operator has replaced with this history, oldest first.
    package var ancestors: [ClusterID] = []
    /// The highest epoch in which the sender knows that fencing tokens were issued, even if it has lost that data.
    package var highestEpoch: Int64 = 0
    /// Where this history began, if `conclave data recover` has begun it.
    package var fork: HistoryFork?
    package var origin: HistoryOrigin?
    /// The newest write that damaged files prove. Their ``lastWrite`` is the newest one that can still be loaded.
    package var proven: Zxid?

    package init(id: ClusterID? = nil, hadOneVoter: Bool = false, met: [ServerID]? = nil) {
        self.id = id
        self.hadOneVoter = hadOneVoter
        self.met = met
    }

    package mutating func meet(_ server: ServerID) {
        guard let known = met, !known.contains(server) else { return }
        met = known.count < Self.metLimit ? (known + [server]).sorted() : nil
    }

    package init(from reader: inout ByteReader) throws(DecodingError) {
        id = ClusterID(rawValue: try reader.readInt64())
        hadOneVoter = try reader.readBool()
        let told = End(epoch: try reader.readInt64(), zxid: Zxid(rawValue: try reader.readInt64()))
        end = told.epoch < 0 ? nil : told
        met = try Self.readServers(&reader)
        var rest = reader
        // The remaining fields are optional, so failing to parse them must not invalidate the fields above.
        do throws(DecodingError) {
            (lastWrite, ancestors) = (try LastWrite(from: &rest), try Self.readAncestors(&rest))
            reader = rest
            (highestEpoch, fork) = (Int64(max(0, try rest.readInt32())), try HistoryFork.read(&rest))
            reader = rest
            origin = try HistoryOrigin.read(&rest)
            if rest.remaining > 0 { proven = Zxid(rawValue: try rest.readInt64()) }
            reader = rest
        } catch {
            return
        }
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeInt64(id?.rawValue ?? 0)
        writer.writeBool(hadOneVoter)
        writer.writeInt64(end?.epoch ?? -1)
        writer.writeInt64(end?.zxid.rawValue ?? -1)
        Self.write(met, into: &writer)
        guard let lastWrite else { return }
        lastWrite.encode(into: &writer)
        Self.write(ancestors: ancestors, into: &writer)
        guard highestEpoch > 0 || fork != nil || origin != nil || proven != nil else { return }
        writer.writeInt32(Int32(clamping: highestEpoch))
        HistoryFork.write(fork, into: &writer)
        if origin != nil || proven != nil { writer.writeInt32(Int32(clamping: origin?.epoch ?? 0)) }
        if let proven { writer.writeInt64(proven.rawValue) }
    }

    package static func readAncestors(_ reader: inout ByteReader) throws(DecodingError) -> [ClusterID] {
        let count = try reader.readInt32()
        guard count >= 0, Int(count) <= ancestorLimit else { throw .badLength(count) }
        var ids: [ClusterID] = []
        for _ in 0..<count { if let id = ClusterID(rawValue: try reader.readInt64()) { ids.append(id) } }
        return ids
    }

    package static func write(ancestors: [ClusterID], into writer: inout ByteWriter) {
        writer.writeInt32(Int32(ancestors.count))
        for id in ancestors { writer.writeInt64(id.rawValue) }
    }

    package static func readServers(_ reader: inout ByteReader) throws(DecodingError) -> [ServerID]? {
        let count = try reader.readInt32()
        guard count >= -1, Int(count) <= metLimit else { throw .badLength(count) }
        guard count >= 0 else { return nil }
        var servers: [ServerID] = []
        for _ in 0..<count { servers.append(ServerID(rawValue: try reader.readInt64())) }
        return servers
    }

    package static func write(_ servers: [ServerID]?, into writer: inout ByteWriter) {
        writer.writeInt32(servers.map { Int32($0.count) } ?? -1)
        for server in servers ?? [] { writer.writeInt64(server.rawValue) }
    }
}
