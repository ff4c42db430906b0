/// How much an event matters to whoever operates the program.
///
/// The raw values are names of levels in swift-log: `Logger.Level(rawValue: event.level.rawValue)`.
public enum EventLevel: String, Hashable, Sendable, CaseIterable {
    /// Routine, of interest while something is looked into.
    case debug
    /// Notable, and as it should be.
    case info
    /// A problem that the program deals with by itself.
    case warning
    /// A problem that somebody has to deal with.
    case error
}

extension EventLevel: Comparable {
    /// The one that matters less is the smaller one.
    public static func < (left: EventLevel, right: EventLevel) -> Bool { left.rank < right.rank }

    private var rank: Int {
        switch self {
        case .debug: 0
        case .info: 1
        case .warning: 2
        case .error: 3
        }
    }
}
