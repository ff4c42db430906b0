import ConclaveCore

/// Decides which warnings are printed, so that a lasting fault neither floods the log nor hides other faults.
///
/// Within one minute, a text is printed once, a topic gets three lines, and each level gets
/// ``Limits/printedWarnings`` lines. The last new text of a topic beyond these limits is held back until the minute
/// ends, because it may be the only report of a lasting fault. Each level holds back as many lines as it may print.
package struct WarningLimiter: Sendable {
    private struct Warning {
        let level: EventLevel
        let topic: Int
        let text: String
    }

    package static let window = Duration.seconds(60)
    package static let linesPerTopic = 3
    /// The length at which a text is cut. A pipe on Linux takes such a line in one piece.
    package static let textBytes = 1_000

    private let window: Duration
    private var windowStart = Instant.start
    private var printed: [Warning] = []
    private var held: [Warning] = []
    private var omittedCount = 0

    package init(window: Duration = WarningLimiter.window) { self.window = window }

    /// The time at which to call ``releaseHeldLines()``; `nil` if no line is held back.
    package var releaseTime: Instant? { held.isEmpty ? nil : windowStart.advanced(by: window) }

    /// Returns the line to print, with its line break, or `nil` if the warning is held back or left out.
    ///
    /// - Parameter topic: what warnings about the same fault have in common, such as their kind and path.
    package mutating func line(_ level: EventLevel, topic: some Hashable, _ text: String, now: Instant) -> String? {
        if printed.isEmpty || now.duration(since: windowStart) >= window { (windowStart, printed) = (now, []) }
        let warning = Warning(level: level, topic: topic.hashValue, text: Self.shortened(text))
        let limit = Limits.printedWarnings.value
        if printed.contains(where: { $0.text == warning.text }) {
            omittedCount += 1
        } else if printed.count(where: { $0.level == level }) < limit,
            printed.count(where: { $0.topic == warning.topic }) < Self.linesPerTopic
        {
            printed.append(warning)
            return format(warning)
        } else if let index = held.firstIndex(where: { $0.topic == warning.topic }) {
            held[index] = warning
            omittedCount += 1
        } else if held.count(where: { $0.level == level }) < limit {
            held.append(warning)
        } else {
            omittedCount += 1
        }
        return nil
    }

    /// Returns the lines that were held back, and forgets them.
    package mutating func releaseHeldLines() -> [String] {
        exchange(&held, with: []).map { format($0, remark: " (delayed)") }
    }

    private mutating func format(_ warning: Warning, remark: String = "") -> String {
        let count = exchange(&omittedCount, with: 0)
        let omitted = count == 1 ? " (1 earlier line was left out)" : " (\(count) earlier lines were left out)"
        return "conclave: \(warning.level.rawValue): \(warning.text)\(remark)\(count == 0 ? "" : omitted)\n"
    }

    private static func shortened(_ text: String) -> String {
        let text = text.visible()
        return text.utf8.count <= textBytes ? text : String(text.prefix(bytes: textBytes)) + "…"
    }
}
