import ConclaveCore

/// The body of a create, create2, createContainer or createTTL request.
///
/// ```
/// ustring path | buffer data | vector<ACL> | int flags | long time to live (createTTL only)
/// ```
package struct CreateRequest: Equatable, Sendable {
    /// The opcode, which is `.create`, `.create2`, `.createContainer` or `.createTTL`.
    package var operation: OperationCode
    package var path: NodePath
    package var data: [UInt8]?
    /// The new node's ACL. A null list on the wire is decoded as empty.
    package var acl: [ACL]
    /// The create mode, encoded as in ``CreateMode/flags``. It is not validated here, so it can be any number.
    package var flags: Int32
    /// The time to live of a `.createTTL` request. It is 0 for the other operations.
    package var timeToLiveMilliseconds: Int64

    package init(
        operation: OperationCode, path: NodePath, data: [UInt8]?, acl: [ACL], flags: Int32,
        timeToLiveMilliseconds: Int64 = 0
    ) {
        self.operation = operation
        self.path = path
        self.data = data
        self.acl = acl
        self.flags = flags
        self.timeToLiveMilliseconds = timeToLiveMilliseconds
    }

    /// Creates a request with the opcode that belongs to `mode`.
    ///
    /// - Parameter wantsStat: whether to use create2 instead of create, so that the reply includes the node's metadata.
    package init(path: NodePath, data: [UInt8]?, acl: [ACL], mode: CreateMode, wantsStat: Bool) {
        self.path = path
        self.data = data
        self.acl = acl
        flags = mode.flags
        timeToLiveMilliseconds = mode.timeToLiveMilliseconds ?? 0
        operation =
            switch mode {
            case .persistent, .ephemeral, .persistentSequential, .ephemeralSequential: wantsStat ? .create2 : .create
            case .container: .createContainer
            case .timeToLive, .timeToLiveSequential: .createTTL
            }
    }

    package init(_ operation: OperationCode, from reader: inout ByteReader) throws(DecodingError) {
        self.operation = operation
        path = try reader.readPath()
        data = try reader.readBuffer()
        acl = try reader.readACL()
        flags = try reader.readInt32()
        timeToLiveMilliseconds = operation == .createTTL ? try reader.readInt64() : 0
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writePath(path)
        writer.writeBuffer(data)
        writer.writeACL(acl)
        writer.writeInt32(flags)
        if operation == .createTTL { writer.writeInt64(timeToLiveMilliseconds) }
    }
}
