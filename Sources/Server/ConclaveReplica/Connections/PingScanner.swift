import ConclaveCore
import ConclaveWire

/// Finds the pings and heartbeats behind the requests that back-pressure holds in a connection's input.
///
/// A client has one connection, so its pings queue behind its writes. If the server only stopped reading, a slow disk
/// or another client's bulk load would cost that client its session. The replies to pings have reserved xids, so they
/// may overtake other replies. The scanner looks at each frame once, and leaves the input unchanged.
struct PingScanner: Sendable {
    /// How many bytes at the end of the input have not been scanned. The input itself may be shorter.
    private var unscannedBytes = 0
    /// How many of the pings in the input have been found already.
    private var foundCount = 0

    @inline(__always)
    mutating func received(byteCount: Int) { unscannedBytes &+= byteCount }

    /// The header of the next ping or heartbeat that has arrived completely.
    mutating func next(in input: borrowing FrameDecoder) -> RequestHeader? {
        unscannedBytes = min(unscannedBytes, input.pendingBytes)
        var reader = ByteReader(input.buffer, in: input.buffer.count - unscannedBytes..<input.buffer.count)
        // The scan ends at an incomplete or malformed frame, which is dealt with when its turn comes.
        while let length = try? Int(reader.readInt32()), length >= RequestHeader.byteCount,
            let header = try? RequestHeader(from: &reader), (try? reader.skip(length - RequestHeader.byteCount)) != nil
        {
            unscannedBytes = reader.remaining
            guard Self.isPingOrHeartbeat(header) else { continue }
            foundCount += 1
            return header
        }
        return nil
    }

    /// Whether the frame that has just been taken from the input was found and answered ahead of its turn.
    @inline(__always)
    mutating func hasFound(_ header: RequestHeader) -> Bool {
        guard foundCount > 0, Self.isPingOrHeartbeat(header) else { return false }
        foundCount -= 1
        return true
    }

    private static func isPingOrHeartbeat(_ header: RequestHeader) -> Bool {
        header.xid == ReservedXid.ping && header.operation == .ping
            || header.xid == ReservedXid.heartbeat && header.operation == .exists
    }
}
