import ConclaveCore

/// The names of a queue's nodes.
package enum QueueMarks {
    /// How the name of an item begins in each library.
    package static let zooKeeper = "qn-"
    package static let curator = "queue-"
    package static let kazoo = "entry-"

    /// Appended to the path of a queue: the parent of its bookkeeping, and its dead letters.
    package static let stateSuffix = "-state"
    package static let deadSuffix = "-dead"

    package static func beginsAsItem(_ name: ArraySlice<UInt8>) -> Bool {
        name.starts(with: zooKeeper.utf8) || name.starts(with: curator.utf8) || name.starts(with: kazoo.utf8)
    }

    /// Whether clients of a queue wait below this path, with nodes like those of a lock.
    package static func isWaitingLine(_ path: NodePath) -> Bool {
        path.parent?.name.suffix(stateSuffix.utf8.count).elementsEqual(stateSuffix.utf8) == true
            && (QueueStateChild.takers.isName(path.name) || QueueStateChild.putters.isName(path.name))
    }

    /// The identity in the data of a claim. It follows the id of the attempt and a blank.
    package static func consumer(inClaim data: [UInt8]) -> ArraySlice<UInt8> {
        data.drop { $0 != UInt8(ascii: " ") }.dropFirst()
    }

    /// Reads what stands before the sequence number; `nil` if the node is no item.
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

/// Where an item goes.
package enum ItemPlace: Hashable, Sendable {
    case atTheEnd
    /// Lower ones first.
    case priority(Int32)
    /// Not before this moment, in milliseconds since 1970.
    case due(milliseconds: Int64)
}
