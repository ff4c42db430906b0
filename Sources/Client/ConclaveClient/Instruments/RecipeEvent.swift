public import ConclaveCore

/// Something that has happened to what a recipe holds or waits for: a lock, a term of leadership, a lease.
public struct RecipeEvent: Hashable, Sendable {
    /// What has happened. An open set: later releases may tell of more.
    public struct Kind: RawRepresentable, Hashable, Sendable {
        /// A name for metrics.
        public let rawValue: String

        /// Takes the name.
        public init(rawValue: String) { self.rawValue = rawValue }

        /// The caller waits, because others hold.
        public static let waiting = Self(rawValue: "waiting")
        /// The caller has given up waiting, or could not go on.
        public static let gaveUp = Self(rawValue: "gaveUp")
        /// The caller holds.
        public static let granted = Self(rawValue: "granted")
        /// The caller has released what it held.
        public static let released = Self(rawValue: "released")
        /// The caller holds no longer, although it has not released anything.
        public static let lost = Self(rawValue: "lost")
        /// Something has failed that no call throws for: a scheduled job, a participant's step, or a repair in the
        /// background. The reason says what it was.
        public static let failed = Self(rawValue: "failed")
        /// Due times of a schedule get no run.
        public static let skipped = Self(rawValue: "skipped")
        /// A scheduler has another timetable than its schedule.
        public static let differs = Self(rawValue: "differs")
    }

    /// What has happened.
    public let kind: Kind
    /// The recipe, one of few: `lock`, `election`, `semaphore` …
    public let recipe: String
    /// The recipe's path, as the caller wrote it.
    public let path: String
    /// How long the caller had waited, for ``Kind/granted`` and ``Kind/gaveUp``, or held, for ``Kind/released`` and
    /// ``Kind/lost``.
    public let duration: Duration?
    /// The fencing token of what is or was held.
    public let token: UInt64?
    /// Why it has happened: a sentence for people, on one line.
    public let reason: String?

    /// Makes an event. Control characters in the reason are replaced.
    public init(
        _ kind: Kind, of recipe: String, at path: String, after duration: Duration? = nil, token: UInt64? = nil,
        reason: String? = nil
    ) {
        self.kind = kind
        self.recipe = recipe
        self.path = path
        self.duration = duration
        self.token = token
        self.reason = reason?.visible()
    }

    /// How much it matters.
    public var level: EventLevel {
        switch kind {
        case .lost, .failed, .differs: .warning
        case .gaveUp, .skipped: .info
        default: .debug
        }
    }
}

extension RecipeEvent: CustomStringConvertible {
    /// A sentence on one line.
    public var description: String {
        let after = duration.map { " after \($0.wholeMilliseconds) ms" } ?? ""
        let sentence =
            switch kind {
            case .waiting: "waits for"
            case .gaveUp: "gave up waiting\(after) for"
            case .granted: "got\(after)"
            case .released: "released\(after)"
            case .lost: "lost\(after)"
            case .failed: "failed\(after) in"
            case .skipped: "skipped due times of"
            case .differs: "has another timetable than"
            default: kind.rawValue
            }
        let token = token.map { ", token \($0)" } ?? ""
        return "\(sentence) \(recipe) \(path)\(token)\(reason.map { ": " + $0 } ?? "")".visible()
    }
}
