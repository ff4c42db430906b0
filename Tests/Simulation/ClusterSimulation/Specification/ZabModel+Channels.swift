import ConclaveConsensus
import ConclaveCore
import ConclaveSimulator

/// The model's `msgs`: a packet becomes a message when it is sent, and takes effect when its last byte has arrived.
extension ZabModel {
    /// Where a packet has a zxid, its message has the history for which that zxid stands at the sender.
    enum FollowerMessage: Hashable, Sendable {
        case followerInfo(acceptedEpoch: Int64)
        case ackEpoch(currentEpoch: Int64?, last: Zxid, History.Mark)
        case ackLD(count: Int)
        case ack(History.Mark)
    }

    enum LeaderMessage: Hashable, Sendable {
        case leaderInfo(epoch: Int64)
        case diff(count: Int)
        case trunc(Zxid, count: Int)
        case snap(History)
        case proposal(History.Entry, isCommitted: Bool)
        case commit(count: Int)
        case newLeader(History.Mark)
        case upToDate
    }

    /// One direction of a connection.
    struct Pipe<Message: Hashable & Sendable>: Hashable, Sendable {
        private struct Item: Hashable, Sendable {
            let message: Message?
            var missingBytes: Int
        }

        private var items: ArraySlice<Item> = []
        private(set) var isRead = true

        /// - Parameter message: `nil` for bytes that mean nothing in the model.
        mutating func put(_ message: Message?, byteCount: Int) {
            if isRead { items.append(Item(message: message, missingBytes: byteCount)) }
        }

        /// Returns the next message that `byteCount` more bytes complete, and subtracts the bytes that it consumed.
        mutating func take(_ byteCount: inout Int) -> Message? {
            while let first = items.first, first.missingBytes <= byteCount {
                items.removeFirst()
                byteCount -= first.missingBytes
                if let message = first.message { return message }
            }
            if !items.isEmpty { items[items.startIndex].missingBytes -= byteCount }
            return nil
        }

        mutating func close() { (items, isRead) = ([], false) }
    }

    /// A connection between a leader and a follower, with the leader's state for it.
    struct Channel: Hashable, Sendable {
        /// Each stage is named after the last packet of the handshake that the leader has sent or received.
        enum Stage: Hashable, Comparable, Sendable {
            case connected, followerInfo, leaderInfo, ackEpoch, syncMessage, newLeader, ackLD, upToDate
        }

        /// The leader, or a follower that serves observers.
        let leader: Int
        let follower: Int
        var toLeader = Pipe<FollowerMessage>()
        var toFollower = Pipe<LeaderMessage>()
        var stage = Stage.connected
        /// The follower's history once everything that was sent has arrived, and how many of its transactions the
        /// follower then knows to be committed.
        var sent = History.Mark()
        var committed = 0
        /// How many transactions must be sent as committed before NEWLEADER.
        var owed = 0
        /// The snapshot bytes that have followed SNAP. They are collected until the next packet.
        var snapshot: [UInt8]?
    }

    mutating func send(
        _ bytes: [UInt8], on connection: ServerStep.Connection, from server: Int, to dialled: Int?
    ) throws(Rejection) {
        guard
            var channel = msgs.removeValue(forKey: connection) ?? dialled.map({ Channel(leader: $0, follower: server) })
        else { throw Rejection("MessageLegal", "sends to somebody who has said nothing") }
        var decoder = QuorumPacketDecoder(maximumBytes: bytes.count)
        decoder.append(bytes.span)
        while case let pending = decoder.pendingBytes, pending > 0 {
            // The reason for a decoding error does not matter here.
            guard let packet = try? decoder.next() else { throw Rejection("MessageLegal", "sends what is no packet") }
            let size = pending - decoder.pendingBytes
            if server == channel.follower {
                channel.toLeader.put(try followerSends(packet, on: connection, at: server), byteCount: size)
            } else {
                let message = try leaderSends(packet, on: &channel)
                channel.toFollower.put(message, byteCount: size)
            }
        }
        msgs[connection] = channel
    }

    mutating func stream(_ bytes: [UInt8], on connection: ServerStep.Connection) throws(Rejection) {
        try require(msgs[connection]?.snapshot != nil, "MessageLegal", "sends a snapshot without SNAP")
        msgs[connection]?.snapshot?.append(contentsOf: bytes)
        msgs[connection]?.toFollower.put(nil, byteCount: bytes.count)
    }

    mutating func receive(_ byteCount: Int, on connection: ServerStep.Connection, at server: Int) throws(Rejection) {
        guard var channel = msgs.removeValue(forKey: connection) else {
            throw Rejection("MessageLegal", "receives what nobody has sent")
        }
        var left = byteCount
        if server == channel.leader {
            while let message = channel.toLeader.take(&left) { try leaderReceives(message, on: &channel) }
        } else if servers[server].follower.connectInfo == connection {
            while let message = channel.toFollower.take(&left) { followerReceives(message, at: server) }
        }
        msgs[connection] = channel
    }

    mutating func close(_ connection: ServerStep.Connection, at server: Int) {
        guard var channel = msgs.removeValue(forKey: connection) else { return }
        if server == channel.leader { channel.toLeader.close() }
        if server == channel.follower { channel.toFollower.close() }
        if channel.toLeader.isRead || channel.toFollower.isRead { msgs[connection] = channel }
    }
}
