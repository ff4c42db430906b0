import ConclaveCore

/// What a queue stores about an item that has left its line, because the item is paused or is a dead letter.
///
/// ```
/// conclave-item 1          the format and its version
/// name=qn-0000000041
/// deliveries=3
/// since=1799400000000      when the item entered the line
/// due=1799400016123        only for a paused item
/// failed=1799400000123     only after a failure, as is the next line
/// error=it has refused
///                          an empty line, followed by the data of a paused item's node
/// ```
///
/// The text is UTF-8, and the times are milliseconds since 1970. Readers ignore keys that they do not know.
package struct ItemRecord: Hashable, Sendable {
    /// The time and the description of a failed delivery.
    package struct Failure: Hashable, Sendable {
        package let milliseconds: Int64
        /// One line of at most ``ItemRecord/textLimitBytes`` bytes.
        package let text: String

        package init(_ text: String, at milliseconds: Int64) {
            self.milliseconds = milliseconds
            let line = text.prefix(bytes: ItemRecord.textLimitBytes).utf8.map { $0 < 0x20 ? 0x20 : $0 }
            self.text = String(decoding: line, as: UTF8.self)
        }
    }

    package static let textLimitBytes = 512
    /// The suffixes that turn the name of a paused item or of a dead letter into the name of its record. Without them,
    /// the console and the metrics would take the records for the items of another queue.
    package static let pausedSuffix = "-item"
    package static let failureSuffix = "-why"
    private static let heading = "conclave-item 1"
    private static let newline = UInt8(ascii: "\n")

    /// The name that the item had in the queue.
    package let name: String
    package let deliveries: Int
    package let sinceMilliseconds: Int64
    package let dueMilliseconds: Int64?
    package let failure: Failure?
    /// The data of a paused item's node. A dead letter's record has none.
    package let item: [UInt8]

    package init(
        name: String, deliveries: Int, since: Int64, due: Int64? = nil, failure: Failure?, item: [UInt8] = []
    ) {
        (self.name, self.deliveries, self.failure, self.item) = (name, deliveries, failure, item)
        (sinceMilliseconds, dueMilliseconds) = (since, due)
    }

    /// Parses a node's data. Returns `nil` if the data is damaged or has another version.
    package init?(_ data: [UInt8]) {
        guard data.starts(with: (Self.heading + "\n").utf8),
            let end = data.indices.dropLast().first(where: { data[$0] == Self.newline && data[$0 + 1] == Self.newline })
        else { return nil }
        let lines = data[..<end].split(separator: Self.newline)
        func text(_ key: String) -> String? {
            lines.first { $0.starts(with: (key + "=").utf8) }
                .map { String(decoding: $0.dropFirst(key.utf8.count + 1), as: UTF8.self) }
        }
        func number(_ key: String) -> Int64? { text(key).flatMap { Int64($0) } }
        guard let name = text("name"), let deliveries = number("deliveries"), deliveries >= 0,
            let since = number("since")
        else { return nil }
        self.init(
            name: name, deliveries: Int(deliveries), since: since, due: number("due"),
            failure: number("failed").map { Failure(text("error") ?? "", at: $0) }, item: Array(data[(end + 2)...]))
    }

    /// The data of the record's node.
    package var data: [UInt8] {
        var lines = [Self.heading, "name=\(name)", "deliveries=\(deliveries)", "since=\(sinceMilliseconds)"]
        if let dueMilliseconds { lines.append("due=\(dueMilliseconds)") }
        if let failure { lines += ["failed=\(failure.milliseconds)", "error=\(failure.text)"] }
        return Array((lines.joined(separator: "\n") + "\n\n").utf8) + item
    }
}
