import ConclaveCore

/// The names of a queue's nodes.
package enum QueueMarks {
    /// The prefix of an item's node name in each library.
    package static let zooKeeper = "qn-"
    package static let curator = "queue-"
    package static let kazoo = "entry-"

    /// The suffixes that turn a queue's path into the paths of its bookkeeping node and its dead-letter queue.
    package static let stateSuffix = "-state"
    package static let deadSuffix = "-dead"

    package static func beginsAsItem(_ name: ArraySlice<UInt8>) -> Bool {
        name.starts(with: zooKeeper.utf8) || name.starts(with: curator.utf8) || name.starts(with: kazoo.utf8)
    }

    /// Returns whether `path` is where a queue's blocked consumers or producers wait. Their nodes look like lock
    /// contenders.
    package static func isWaitingLine(_ path: NodePath) -> Bool {
        path.parent?.name.suffix(stateSuffix.utf8.count).elementsEqual(stateSuffix.utf8) == true
            && (QueueStateChild.takers.isName(path.name) || QueueStateChild.putters.isName(path.name))
    }

    /// Returns the consumer's identity from a claim's data, which has the form `<attempt id> <identity>`.
    package static func consumer(inClaim data: [UInt8]) -> ArraySlice<UInt8> {
        data.drop { $0 != UInt8(ascii: " ") }.dropFirst()
    }

    /// Parses the part of an item's name before the sequence number. Returns `nil` if that part has no known format.
    package static func place(_ prefix: ArraySlice<UInt8>) -> ItemPlace? {
        if prefix.elementsEqual(zooKeeper.utf8) { return .atTheEnd }
        if prefix.starts(with: kazoo.utf8) {
            let digits = prefix.dropFirst(6)
            guard digits.count == 4, digits.last == UInt8(ascii: "-"), let priority = Int(decimal: digits.dropLast())
            else {
                return nil
            }
            return .priority(Int32(priority))
        }
        guard prefix.starts(with: curator.utf8) else { return nil }
        let rest = prefix.dropFirst(6)
        if rest.isEmpty { return .atTheEnd }
        if rest.count >= 10, rest.first == bar, rest.last == bar, let moment = hex(rest.dropFirst().dropLast()) {
            return Int64(exactly: moment).map { .due(milliseconds: $0) }
        }
        guard rest.count == 9, let sign = rest.first, let value = hex(rest.dropFirst()) else { return nil }
        let priority = Int32(truncatingIfNeeded: value)
        guard sign == (priority < 0 ? UInt8(ascii: "0") : UInt8(ascii: "1")) else { return nil }
        return .priority(priority)
    }

    private static var bar: UInt8 { UInt8(ascii: "|") }

    private static func hex(_ digits: ArraySlice<UInt8>) -> UInt64? {
        guard digits.count <= 16 else { return nil }
        return digits.reduce(into: UInt64?(0)) { value, digit in
            switch digit {
            case UInt8(ascii: "0")...UInt8(ascii: "9"):
                value = value.map { $0 << 4 | UInt64(digit - UInt8(ascii: "0")) }
            case UInt8(ascii: "A")...UInt8(ascii: "F"):
                value = value.map { $0 << 4 | UInt64(digit - UInt8(ascii: "A") + 10) }
            default: value = nil
            }
        }
    }
}

/// The position at which an item is inserted into a queue.
package enum ItemPlace: Hashable, Sendable {
    case atTheEnd
    /// Items with lower priority values are taken first.
    case priority(Int32)
    /// The item cannot be taken before this time, in milliseconds since 1970.
    case due(milliseconds: Int64)
}
