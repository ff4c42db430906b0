import ConclaveCore

/// What a server writes straight into the output of a connection.
///
/// A whole reply: `let start = writer.openReplyFrame(xid: …, zxid: …)`, the body, `writer.closeLength(at: start)`. A
/// reply that turns out impossible half way is dropped by `truncate(to: start - 4)`.
extension ByteWriter {
    /// 16 bytes: the header without the length of the frame.
    @inlinable
    package mutating func writeReplyHeader(xid: Int32, zxid: Zxid, error: ZooKeeperError.Code = .ok) {
        writeWords((xid.word, zxid.rawValue.upperWord, zxid.rawValue.lowerWord, error.rawValue.word))
    }

    /// A place holder for the length and the header. Returns what ``closeLength(at:)`` wants to know.
    @inlinable
    package mutating func openReplyFrame(xid: Int32, zxid: Zxid, error: ZooKeeperError.Code = .ok) -> Int {
        let none: UInt32 = 0
        writeWords((none, xid.word, zxid.rawValue.upperWord, zxid.rawValue.lowerWord, error.rawValue.word))
        return count - 16
    }

    /// A whole notification. The same bytes go to every watcher: write once, append often.
    ///
    /// - Parameter zxid: of the transaction that has fired it; -1 if that is not known.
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

    /// The same for a path in one piece.
    @inlinable
    package mutating func writeEventFrame(
        type: Int32, path: NodePath, zxid: Zxid = WatcherEvent.unknownZxid,
        state: Int32 = WatcherEvent.connectedState
    ) {
        writeEventFrame(type: type, path: path.utf8.span, zxid: zxid, state: state)
    }
}
