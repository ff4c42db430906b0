import ConclaveCore

/// A phase of a recipe that can be timed or traced; see ``ClientInstruments/within(_:_:)``.
public struct RecipeStep: Hashable, Sendable {
    /// The kind of a step. Later releases may add more kinds.
    public struct Kind: RawRepresentable, Hashable, Sendable, CustomStringConvertible {
        /// A name for spans and metrics.
        public let rawValue: String

        /// Creates a kind from its name.
        public init(rawValue: String) { self.rawValue = rawValue }

        /// The name of the kind.
        public var description: String { rawValue }

        /// The wait to acquire a lock or another resource.
        public static let wait = Self(rawValue: "wait")
        /// The caller's own work while it holds the resource.
        public static let hold = Self(rawValue: "hold")
        /// One run of a scheduled job. The steps of an agreement recipe are instead named after the participant's
        /// methods.
        public static let run = Self(rawValue: "run")
    }

    /// The kind of step.
    public let kind: Kind
    /// The type of recipe, from a small set such as `lock`, `election` and `semaphore`.
    public let recipe: String
    /// The recipe's path, as the caller wrote it.
    public let path: String

    /// Makes a step.
    package init(_ kind: Kind, of recipe: String, at path: String) {
        self.kind = kind
        self.recipe = recipe
        self.path = path
    }

    /// The recipe and the kind of step, from a small set of names such as `lock wait` and `lock hold`.
    public var name: String { recipe + " " + kind.rawValue }
}

extension RecipeStep: CustomStringConvertible {
    /// The recipe, the kind of step and the path, on one line.
    public var description: String { (name + ": " + path).visible() }
}
