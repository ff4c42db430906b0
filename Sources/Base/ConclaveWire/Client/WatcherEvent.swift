import ConclaveCore

/// The body of the notification that a server sends when a watch fires.
///
/// ```
/// int type | int state | ustring path
/// ```
@usableFromInline
package struct WatcherEvent: Equatable, Sendable {
    /// The state that servers put into every notification: connected.
    @inlinable package static var connectedState: Int32 { 3 }

    /// The zxid in an event's header when the transaction is not known. It is used for events sent after a reconnect,
    /// and for all events from servers before ZooKeeper 3.9.
    @inlinable package static var unknownZxid: Zxid { Zxid(rawValue: -1) }

    /// The raw value of a ``WatchEvent/Kind``. Other values, such as -1, are internal to client libraries and are never
    /// sent.
    package var type: Int32
    package var state: Int32
    package var path: NodePath

    package init(type: Int32, state: Int32 = WatcherEvent.connectedState, path: NodePath) {
        self.type = type
        self.state = state
        self.path = path
    }

    package init(from reader: inout ByteReader) throws(DecodingError) {
        type = try reader.readInt32()
        state = try reader.readInt32()
        path = try reader.readPath()
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeInt32(type)
        writer.writeInt32(state)
        writer.writePath(path)
    }
}
