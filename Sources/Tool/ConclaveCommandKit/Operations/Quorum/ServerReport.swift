import ConclaveConsensus
import ConclaveCore

/// What a server process tells the `conclave quorum` that started it.
///
/// Reports use the same pipe as the server's log, so they all arrive before the end of its output. Each report is one
/// line that begins with `@`, which no log line does.
///
/// ```
/// @ready ADDRESS
/// @event KIND LEVEL MESSAGE
/// ```
package enum ServerReport: Equatable, Sendable {
    /// The server serves clients for the first time.
    case ready(address: String)
    case event(ServerEvent)

    /// A server writes reports if its environment has this variable.
    static let variable = "_CONCLAVE_REPORTS"

    /// Parses a line of the server's output. Returns `nil` if the line is not a report.
    package init?(line: String) {
        let words = line.unicodeScalars.split(separator: " ", maxSplits: 3, omittingEmptySubsequences: false)
            .map { String($0) }
        if words.count == 2, words[0] == "@ready" {
            self = .ready(address: words[1])
        } else if words.count == 4, words[0] == "@event", let level = EventLevel(rawValue: words[2]) {
            self = .event(ServerEvent(level, words[3], ServerEvent.Kind(rawValue: words[1])))
        } else {
            return nil
        }
    }

    /// The report as a line of text, without the trailing newline.
    package var line: String {
        switch self {
        case .ready(let address): "@ready \(address)"
        case .event(let event): "@event \(event.kind.rawValue) \(event.level.rawValue) \(event.message)"
        }
    }
}
