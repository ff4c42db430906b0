/// The severity of an event.
///
/// The raw values are names of levels in swift-log: `Logger.Level(rawValue: event.level.rawValue)`.
public enum EventLevel: String, Hashable, Sendable, CaseIterable {
    /// A routine event that is useful only for debugging.
    case debug
    /// A notable event in normal operation.
    case info
    /// A problem that the program deals with by itself.
    case warning
    /// A problem that needs an operator's attention.
    case error
}

extension EventLevel: Comparable {
    /// Orders levels by increasing severity.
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
