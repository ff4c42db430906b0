import ConclaveCore

/// Methods with which a server writes replies directly into a connection's output buffer.
///
/// To write a reply, call `openReplyFrame`, write the body, and pass the returned `start` to `closeLength(at:)`. To
/// discard a partly written reply, call `truncate(to: start - 4)`.
extension ByteWriter {
    /// Writes the 16-byte reply header, without the frame's length prefix.
    @inlinable
    package mutating func writeReplyHeader(xid: Int32, zxid: Zxid, error: ZooKeeperError.Code = .ok) {
        writeWords((xid.word, zxid.rawValue.upperWord, zxid.rawValue.lowerWord, error.rawValue.word))
    }

    /// Writes a length placeholder and the reply header. Returns the offset to pass to ``closeLength(at:)``.
    @inlinable
    package mutating func openReplyFrame(xid: Int32, zxid: Zxid, error: ZooKeeperError.Code = .ok) -> Int {
        let none: UInt32 = 0
        writeWords((none, xid.word, zxid.rawValue.upperWord, zxid.rawValue.lowerWord, error.rawValue.word))
        return count - 16
    }

    /// Writes a complete watch event frame. The bytes are the same for every watcher, so they can be encoded once and
    /// reused.
    ///
    /// - Parameter zxid: the transaction that triggered the event, or -1 if it is unknown.
    @inlinable
    package mutating func writeEventFrame(
        type: Int32, path: Span<UInt8>, zxid: Zxid = WatcherEvent.unknownZxid,
        state: Int32 = WatcherEvent.connectedState
    ) {
        let start = openReplyFrame(xid: ReservedXid.notification, zxid: zxid)
        writeWords((type.word, state.word))
        writeBuffer(path)
        closeLength(at: start)
    }

    /// Writes a complete watch event frame for a `NodePath`.
    @inlinable
    package mutating func writeEventFrame(
        type: Int32, path: NodePath, zxid: Zxid = WatcherEvent.unknownZxid,
        state: Int32 = WatcherEvent.connectedState
    ) {
        writeEventFrame(type: type, path: path.utf8.span, zxid: zxid, state: state)
    }
}
