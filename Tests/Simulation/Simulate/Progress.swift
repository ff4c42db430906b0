import Foundation

/// Shows the progress of a long run. On a terminal it rewrites one line, and elsewhere it prints a new line now and
/// then.
struct Progress {
    private let isTerminal = isatty(STDERR_FILENO) == 1
    private let start = ContinuousClock.now
    private var lastShown = ContinuousClock.now

    /// The interval between two updates.
    private var pause: Duration { isTerminal ? .milliseconds(200) : .seconds(10) }

    var elapsed: Duration { start.duration(to: .now) }

    /// Whether it is time for the next update.
    var isDue: Bool { lastShown.duration(to: .now) >= pause }

    mutating func show(_ text: String) {
        lastShown = .now
        Self.write(isTerminal ? "\r\u{1B}[K\(text)" : "\(text)\n", to: .standardError)
    }

    /// Prints a permanent line without buffering, so that it appears in a log file while the run is still going.
    func print(_ line: String) {
        if isTerminal { Self.write("\r\u{1B}[K", to: .standardError) }
        Self.write("\(line)\n", to: .standardOutput)
    }

    private static func write(_ text: String, to file: FileHandle) { file.write(Data(text.utf8)) }
}

extension Duration {
    /// The duration in a readable form, such as "7.1 s" or "61 s".
    var inSeconds: String {
        let tenths = components.seconds * 10 + components.attoseconds / 100_000_000_000_000_000
        return tenths < 100 ? "\(tenths / 10).\(tenths % 10) s" : "\((tenths + 5) / 10) s"
    }

    var seconds: Double { Double(components.seconds) + Double(components.attoseconds) / 1e18 }
}
