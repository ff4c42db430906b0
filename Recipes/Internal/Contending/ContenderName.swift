import ConclaveCore
import RecipeLayouts

/// The parsed name of a node in the queue of a lock or an election.
///
/// ```
/// _c_1f0e…-lock-0000000042        exclusive, Curator's protected form and ours
/// _c_1f0e…-__READ__0000000043     shared
/// _c_1f0e…-__WRIT__0000000044     exclusive
/// 7ac3…__lock__0000000045         exclusive, kazoo's
/// 7ac3…__rlock__0000000046        shared, kazoo's
/// ```
///
/// Any name that ends in a sequence number is a contender's, whatever its prefix, so that clients of other libraries
/// are respected. To be safe, a name that is not known to be shared counts as exclusive.
package struct ContenderName: Hashable, Sendable {
    /// The whole name, without the path.
    package let text: String
    /// The number that the server appended; negative when the parent's 32-bit counter has overflowed.
    package let sequence: Int32
    /// Whether the name is a reader's, which may hold together with other readers.
    package let isShared: Bool

    /// Reads a child's name; `nil` if it has no sequence number and so does not contend.
    package init?(_ text: String) {
        var name = text
        // Parse without copying. Each waiter parses the whole queue, and an array for each name would dominate that
        // cost.
        guard let parts = name.withUTF8(Self.split) else { return nil }
        self.text = text
        sequence = parts.sequence
        isShared = parts.isShared
    }

    /// Whether the node belongs to a candidate of a ``MasterElection`` or of Curator's `LeaderLatch`.
    package var isCandidate: Bool { text.dropLast(10).hasSuffix(ContenderKind.latch.mark) }

    /// The highest sequence number that an attempt accepts, one million below the maximum of the parent's counter.
    ///
    /// After an overflow, a new contender's number would be negative and would sort before the holder's.
    package static let lastSequence = SequentialName.lastNumber

    /// Whether an attempt may use a node with this sequence number.
    var isInRange: Bool { (0...Self.lastSequence).contains(sequence) }

    /// Returns the error for a recipe at `path` whose sequence numbers are used up.
    static func exhausted(at path: String) -> ZooKeeperError {
        let message = "the parent has given out sequence numbers up to \(lastSequence); use a fresh path"
        return ZooKeeperError(.sequenceExhausted, path: path, message: message)
    }

    /// Formats a non-negative sequence number as the servers do, padded with zeros to ten digits.
    static func digits(of sequence: Int32) -> String {
        let digits = String(sequence)
        return String(repeating: "0", count: max(0, 10 - digits.utf8.count)) + digits
    }

    /// Finds the number: ten digits, or a minus sign and nine or ten digits (the server formats with `%010d`).
    private static func split(_ name: UnsafeBufferPointer<UInt8>) -> (sequence: Int32, isShared: Bool)? {
        var start = name.count
        while start > 0, name.count - start < 10, (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(name[start - 1]) {
            start -= 1
        }
        let digits = name.count - start
        guard digits >= 9 else { return nil }
        var magnitude: Int64 = 0
        for digit in name[start...] { magnitude = magnitude * 10 + Int64(digit - UInt8(ascii: "0")) }
        // A minus sign that follows a separator is a sign; one that follows a letter is the separator itself ("lock-").
        // The server pads to ten characters, so ten digits behind a sign never start with a zero.
        if start > 1, name[start - 1] == UInt8(ascii: "-"), isSeparator(name[start - 2]),
            digits == 9 || magnitude >= 1_000_000_000
        {
            guard let value = Int32(exactly: -magnitude) else { return nil }
            return (value, isShared(name[..<(start - 1)]))
        }
        guard digits == 10, let value = Int32(exactly: magnitude) else { return nil }
        return (value, isShared(name[..<start]))
    }

    /// Whether the part of the name before the number ends in Curator's or kazoo's mark for a reader.
    private static func isShared(_ prefix: Slice<UnsafeBufferPointer<UInt8>>) -> Bool {
        ends(prefix, ContenderMarks.read) || ends(prefix, ContenderMarks.kazooRead)
    }

    private static func ends(_ prefix: Slice<UnsafeBufferPointer<UInt8>>, _ mark: StaticString) -> Bool {
        mark.withUTF8Buffer { prefix.count >= $0.count && prefix.suffix($0.count).elementsEqual($0) }
    }

    private static func isSeparator(_ byte: UInt8) -> Bool { byte == UInt8(ascii: "-") || byte == UInt8(ascii: "_") }
}

extension ContenderName: Comparable {
    /// Orders by sequence number; equal numbers (possible only for nodes made without the server's counter) by name.
    package static func < (left: ContenderName, right: ContenderName) -> Bool {
        left.sequence != right.sequence ? left.sequence < right.sequence : left.text < right.text
    }
}

/// What a contender asks for: an exclusive lock, either side of a read/write lock, or leadership (`latch`).
package enum ContenderKind: Sendable {
    case lock, read, write, latch

    /// The text between the id and the sequence number in the name of the contender's node.
    var mark: String {
        switch self {
        case .lock: ContenderMarks.lock.description
        case .read: ContenderMarks.read.description
        case .write: ContenderMarks.write.description
        case .latch: ContenderMarks.latch.description
        }
    }

    package var isShared: Bool { self == .read }

    /// Returns the id to use in the node's name. A candidate's id is marked, to tell it from Curator's candidates.
    func nodeID(from id: AttemptID) -> AttemptID { self == .latch ? id.marked : id }
}
