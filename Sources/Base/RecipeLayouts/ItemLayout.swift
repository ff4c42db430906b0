/// The convention by which a library names the node of a new queue item and encodes its data.
package enum ItemLayout: String, CaseIterable, Sendable {
    case zooKeeper = "zookeeper"
    case curator, kazoo

    /// The priority that kazoo gives an item by default.
    package static let kazooPriority: Int32 = 100

    /// Detects the layout from an item's node name. Returns `nil` if the name does not belong to a queue item.
    package init?(of name: ArraySlice<UInt8>) {
        guard let layout = Self.allCases.first(where: { name.starts(with: $0.mark.utf8) }) else { return nil }
        self = layout
    }

    /// Returns the node name to which the server appends the sequence number, or `nil` if this layout cannot encode the
    /// given priority or due time.
    package func prefix(for place: ItemPlace) -> String? {
        switch (self, place) {
        case (.zooKeeper, .atTheEnd), (.curator, .atTheEnd): mark
        case (.kazoo, .atTheEnd): prefix(for: .priority(Self.kazooPriority))
        case (.curator, .priority(let priority)):
            mark + (priority < 0 ? "0" : "1") + Self.hex(UInt64(UInt32(bitPattern: priority)))
        case (.kazoo, .priority(let priority)):
            (0...999).contains(priority) ? mark + Self.padded(String(priority), to: 3) + "-" : nil
        case (.curator, .due(let milliseconds)):
            milliseconds < 0 ? nil : mark + "|" + Self.hex(UInt64(milliseconds)) + "|"
        case (.zooKeeper, .priority), (.zooKeeper, .due), (.kazoo, .due): nil
        }
    }

    /// Encodes an item as the data of its node.
    package func data(for item: [UInt8]) -> [UInt8] { self == .curator ? CuratorEnvelope.seal([item]) : item }

    private var mark: String {
        switch self {
        case .zooKeeper: QueueMarks.zooKeeper
        case .curator: QueueMarks.curator
        case .kazoo: QueueMarks.kazoo
        }
    }

    /// Formats a number like Java's `%08X`: upper case, with at least eight digits.
    private static func hex(_ value: UInt64) -> String { padded(String(value, radix: 16, uppercase: true), to: 8) }

    private static func padded(_ digits: String, to width: Int) -> String {
        String(repeating: "0", count: max(0, width - digits.utf8.count)) + digits
    }
}
