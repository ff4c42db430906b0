public import ConclaveCore

/// An event from a recipe, such as acquiring or losing a lock, a leadership term or a lease.
public struct RecipeEvent: Hashable, Sendable {
    /// The kind of a recipe event. Later releases may add more kinds.
    public struct Kind: RawRepresentable, Hashable, Sendable, CustomStringConvertible {
        /// The name of the kind, suitable as a metric label.
        public let rawValue: String

        /// Creates a kind from its name.
        public init(rawValue: String) { self.rawValue = rawValue }

        /// The name of the kind.
        public var description: String { rawValue }

        /// The caller has started to wait, because the resource is held by others.
        public static let waiting = Self(rawValue: "waiting")
        /// The caller has stopped waiting without acquiring the resource, by choice or because of an error.
        public static let gaveUp = Self(rawValue: "gaveUp")
        /// The caller has acquired the resource.
        public static let granted = Self(rawValue: "granted")
        /// The caller has released the resource.
        public static let released = Self(rawValue: "released")
        /// The caller has lost the resource without releasing it.
        public static let lost = Self(rawValue: "lost")
        /// A recipe has met an error that it does not throw. The event's reason gives the error, and says what the
        /// recipe has retried, skipped, given up or set aside.
        public static let failed = Self(rawValue: "failed")
        /// A schedule has skipped one or more of its due runs.
        public static let skipped = Self(rawValue: "skipped")
        /// A scheduler was configured with a timetable that differs from the schedule's stored timetable.
        public static let differs = Self(rawValue: "differs")
        /// A user's closure still runs one session timeout after it was cancelled.
        public static let overran = Self(rawValue: "overran")
        /// The recipe's path has used nine tenths of its sequence numbers.
        package static let runningOut = Self(rawValue: "runningOut")
    }

    /// The kind of event.
    public let kind: Kind
    /// The type of recipe, from a small set such as `lock`, `election` and `semaphore`.
    public let recipe: String
    /// The recipe's path, as the caller wrote it.
    public let path: String
    /// For ``Kind/granted`` and ``Kind/gaveUp``, how long the caller waited. For ``Kind/released`` and ``Kind/lost``,
    /// how long the caller held the resource.
    public let duration: Duration?
    /// The fencing token of the grant that the event refers to.
    public let token: UInt64?
    /// A human-readable explanation on one line.
    public let reason: String?

    /// Makes an event. Control characters in the reason are replaced.
    package init(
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

    /// The suggested log level for the event.
    public var level: EventLevel {
        switch kind {
        case .lost, .failed, .differs, .overran, .runningOut: .warning
        case .gaveUp, .skipped: .info
        default: .debug
        }
    }
}

extension RecipeEvent: CustomStringConvertible {
    /// A one-line description for logs.
    public var description: String {
        let after = duration.map { " after \($0.wholeMilliseconds) ms" } ?? ""
        let subject = "the \(recipe) at \(path)"
        let held = label == .election ? "the leadership of " + subject : subject
        let sentence =
            switch kind {
            case .waiting: "waiting for \(held)"
            case .gaveUp: "gave up waiting for \(held)\(after)"
            case .granted: "acquired \(held)\(after)"
            case .released: "released \(held)\(after)"
            case .lost: "lost \(held)\(after)"
            case .failed: "\(subject) met an error\(after)"
            case .skipped: "\(subject) skipped due times"
            case .differs: "\(subject) has a different timetable"
            case .overran: "the closure of \(subject) is still running"
            case .runningOut: "\(subject) is running out of sequence numbers"
            default: "\(subject) reports \(kind)"
            }
        let token = token.map { ", token \($0)" } ?? ""
        return "\(sentence)\(token)\(reason.map { ": " + $0 } ?? "")".visible()
    }
}
