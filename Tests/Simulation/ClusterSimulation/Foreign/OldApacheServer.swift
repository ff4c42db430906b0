import ConclaveConsensus
import ConclaveCore

/// Makes a simulated server behave towards its peers as Apache's did before 3.8.5 and 3.9.2.
///
/// As a follower, it does not report a cluster id. After a DIFF it stores the epoch first, and logs the transactions
/// some time later (ZOOKEEPER-4643). After SNAP and TRUNC it keeps the safe order. As a leader, it announces one of the
/// lower levels of revalidation, so that its learners use their fallbacks.
///
/// Source: `Learner.syncWithLeader` in Apache ZooKeeper 3.8.0; QuorumProtocol.md, section 7.3.
struct OldApacheServer: Sendable {
    private let level: RevalidationLevel
    /// Decodes the leader's packets until the opening packet has arrived.
    private var opening: QuorumPacketDecoder?
    /// The packets from the DIFF on, which Apache's follower keeps in memory until NEWLEADER.
    private var buffered: (packets: QuorumPacketDecoder, bytes: [UInt8])?
    /// The number of early epoch writes that are still pending. Their reports are hidden from the machine, which did
    /// not request them.
    var earlyEpochWrites = 0
    /// How much longer the next write to the log takes.
    var logDelayMilliseconds: Int64 = 0

    init(level: RevalidationLevel) { self.level = level }

    mutating func dialledLeader() { (opening, buffered) = (QuorumPacketDecoder(), nil) }

    /// Takes bytes from the leader.
    /// - Returns: the bytes that the machine gets now, and the epoch that must be stored before it acts on them.
    mutating func received(_ bytes: [UInt8]) -> (bytes: [UInt8], epoch: Int64?) {
        var passed: [UInt8] = []
        if opening != nil {
            opening?.append(bytes.span)
            while let packet = try? opening?.next() {
                guard packet.kind != .leaderInfo else {
                    passed += packet.bytes
                    continue
                }
                let rest = packet.bytes + (opening?.takeRest() ?? [])
                opening = nil
                guard packet.kind == .diff else { return (passed + rest, nil) }
                buffered = (QuorumPacketDecoder(), [])
                let (later, epoch) = buffer(rest)
                return (passed + later, epoch)
            }
            return (passed, nil)
        }
        return buffered == nil ? (bytes, nil) : buffer(bytes)
    }

    private mutating func buffer(_ bytes: [UInt8]) -> (bytes: [UInt8], epoch: Int64?) {
        buffered?.packets.append(bytes.span)
        buffered?.bytes += bytes
        while let packet = try? buffered?.packets.next() {
            if packet.kind == .newLeader { return (buffered.take()?.bytes ?? [], Int64(packet.zxid.epoch)) }
        }
        return ([], nil)
    }

    /// Changes a packet that this server sends.
    /// - Parameter passesForSafe: a planted bug, which makes leaders mistake this server for one of Conclave's.
    func sent(_ packet: QuorumPacket, passesForSafe: Bool) -> QuorumPacket {
        var packet = packet
        if packet.kind == .ackEpoch, !passesForSafe, var ack = try? AckEpoch(packet.data) {
            ack.history = nil
            packet.data = ack.data
        } else if packet.kind == .leaderInfo, var info = try? LeaderInfo(packet.data) {
            info.revalidation = level
            packet.data = info.data
        }
        return packet
    }
}
