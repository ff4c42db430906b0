import ConclaveCore

/// Decides which warnings are printed, so that a lasting fault neither floods the log nor hides other faults.
///
/// Within one minute, a text is printed once, a topic gets three lines, and each level gets
/// ``Limits/printedWarnings`` lines. The limiter remembers only the lines that it has let through in that minute.
package struct WarningLimiter: Sendable {
    package static let window = Duration.seconds(60)
    package static let linesPerTopic = 3
    /// The length at which a text is cut. A pipe on Linux takes such a line in one piece.
    package static let textBytes = 1_000

    private var windowStart = Instant.start
    private var printed: [(level: EventLevel, topic: Int, text: String)] = []
    private var omittedCount = 0

    package init() {}

    /// Returns the line to print, with its line break, or `nil` if the warning is left out.
    ///
    /// - Parameter topic: what warnings about the same fault have in common, such as their kind and path.
    package mutating func line(
        _ level: EventLevel, topic: some Hashable, _ text: @autoclosure () -> String, now: Instant
    ) -> String? {
        if printed.isEmpty || now.duration(since: windowStart) >= Self.window { (windowStart, printed) = (now, []) }
        let topic = topic.hashValue
        if printed.count(where: { $0.level == level }) < Limits.printedWarnings.value,
            printed.count(where: { $0.topic == topic }) < Self.linesPerTopic,
            case let text = Self.shortened(text()), !printed.contains(where: { $0.text == text })
        {
            printed.append((level, topic, text))
            let count = exchange(&omittedCount, with: 0)
            let omitted = count == 1 ? " (1 earlier line was left out)" : " (\(count) earlier lines were left out)"
            return "conclave: \(level.rawValue): \(text)\(count == 0 ? "" : omitted)\n"
        }
        omittedCount += 1
        return nil
    }

    private static func shortened(_ text: String) -> String {
        let text = text.visible()
        return text.utf8.count <= textBytes ? text : String(text.prefix(bytes: textBytes)) + "…"
    }
}
