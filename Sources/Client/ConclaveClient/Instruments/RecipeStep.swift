import ConclaveCore

/// A part of a recipe that takes its time; see ``ClientInstruments/within(_:_:)``.
public struct RecipeStep: Hashable, Sendable {
    /// Which part it is. An open set: later releases may tell of more.
    public struct Kind: RawRepresentable, Hashable, Sendable {
        /// A name for spans and metrics.
        public let rawValue: String

        /// Takes the name.
        public init(rawValue: String) { self.rawValue = rawValue }

        /// Waiting until something is held.
        public static let wait = Self(rawValue: "wait")
        /// The caller's own work while something is held.
        public static let hold = Self(rawValue: "hold")
        /// One run of a scheduled job. The steps of an agreement bear the names of the participant's functions.
        public static let run = Self(rawValue: "run")
    }

    /// Which part it is.
    public let kind: Kind
    /// The recipe, one of few: `lock`, `election`, `semaphore` …
    public let recipe: String
    /// The recipe's path, as the caller wrote it.
    public let path: String

    /// Makes a step.
    public init(_ kind: Kind, of recipe: String, at path: String) {
        self.kind = kind
        self.recipe = recipe
        self.path = path
    }

    /// Recipe and part, one of few: `lock wait`, `lock hold`.
    public var name: String { recipe + " " + kind.rawValue }
}

extension RecipeStep: CustomStringConvertible {
    /// Recipe, part and path on one line.
    public var description: String { (name + ": " + path).visible() }
}
