import ConclaveCore
import ConclaveWire

/// The ordered effects of applied transactions, which trigger watches and update the session tracker.
///
/// The buffer is meant to be reused, and ``removeAll()`` keeps its capacity.
package struct TreeEffects: Sendable {
    package enum Effect: Equatable, Sendable {
        /// A node was created. The ACLs are as of after the create, and `nil` means the open ACL.
        case created(NodePath, acl: [ACL]?, parentACL: [ACL]?)
        /// A node was deleted. The ACLs are as of before the delete.
        case deleted(NodePath, acl: [ACL]?, parentACL: [ACL]?)
        case dataChanged(NodePath, acl: [ACL]?)
        case sessionCreated(SessionID, timeoutMilliseconds: Int32)
        case sessionClosed(SessionID)
    }

    /// A transaction after which the tree's digest differed from the digest that the leader had computed.
    package struct DigestMismatch: Equatable, Sendable {
        package let zxid: Zxid
        package let expected: Int64
        package let found: Int64
    }

    package internal(set) var effects: [Effect] = []
    /// The latest mismatch since ``removeAll()``.
    package internal(set) var digestMismatch: DigestMismatch?
    /// For each change, the stat of the node that it made or changed, as it was directly afterwards.
    package internal(set) var partStats: [Stat?] = []
    /// Whether ``partStats`` is collected. The stats are needed only for a reply to a client.
    package var recordsPartStats = false
    /// Whether ``effects`` is collected. Log replay turns this off.
    package var isRecording: Bool
    /// Reusable buffers for the paths of the first 16 effects, which avoid allocations.
    private var paths = [ByteWriter](repeating: ByteWriter(), count: 16)

    package init(isRecording: Bool = true) { self.isRecording = isRecording }

    package var isEmpty: Bool { effects.isEmpty && digestMismatch == nil }

    package mutating func removeAll() {
        if !effects.isEmpty { effects.removeAll(keepingCapacity: true) }
        digestMismatch = nil
        while !partStats.isEmpty { partStats.removeLast() }
    }

    /// Records an effect on the node at `path`. The path is copied only if recording is on.
    @inline(__always)
    mutating func record(at path: Span<UInt8>, _ effect: (NodePath) -> Effect) {
        if isRecording { effects.append(effect(copy(path))) }
    }

    private mutating func copy(_ path: Span<UInt8>) -> NodePath {
        guard effects.count < paths.count, path.count <= 1_024 else { return NodePath(copying: path) }
        paths[effects.count].bytes.removeAll(keepingCapacity: true)
        paths[effects.count].writeSpan(path)
        return NodePath(utf8: paths[effects.count].bytes)
    }

    @inline(__always)
    mutating func record(_ effect: @autoclosure () -> Effect) {
        if isRecording { effects.append(effect()) }
    }
}
