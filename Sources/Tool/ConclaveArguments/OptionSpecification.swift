/// An option that a command takes.
package struct OptionSpecification: Hashable, Sendable {
    /// The long name with its dashes: `--timeout`.
    package let name: String
    /// The short name with its dash: `-t`.
    package let short: String?
    /// The placeholder for the value in the help, such as `TIME`, or `nil` for a switch.
    package let value: String?
    /// Whether the value may be omitted, in which case it is the empty string.
    package let isValueOptional: Bool
    package let help: String
    /// Whether the option may be given more than once.
    package let repeats: Bool
    /// The shell completions for the option's value.
    package let offers: Offer
    /// The actions to which the option applies. An empty list means all actions.
    package let actions: [String]
    /// Whether the value may be arbitrary bytes instead of UTF-8 text.
    package let takesBytes: Bool

    /// The short names that these options have in every command.
    private static let shortNames = ["--count": "-n", "--quiet": "-q", "--timeout": "-t", "--verbose": "-v"]

    package init(
        _ name: String, short: String? = nil, value: String? = nil, isValueOptional: Bool = false,
        repeats: Bool = false, offers: Offer = .nothing, help: String
    ) {
        self.isValueOptional = isValueOptional
        self.name = name
        self.short = Self.shortNames[name] ?? short
        self.value = value
        self.repeats = repeats
        self.offers = offers
        self.help = help
        actions = []
        takesBytes = false
    }

    /// Creates an option that applies to only some of a command's actions.
    ///
    /// - Parameter uses: Pairs of space-separated action names and the option's help text for those actions.
    package init(
        _ name: String, short: String? = nil, value: String? = nil, repeats: Bool = false, offers: Offer = .nothing,
        takesBytes: Bool = false, for uses: KeyValuePairs<String, String>
    ) {
        isValueOptional = false
        self.takesBytes = takesBytes
        self.name = name
        self.short = Self.shortNames[name] ?? short
        self.value = value
        self.repeats = repeats
        self.offers = offers
        help = uses.map { names, help in
            names.split(separator: " ").joined(separator: ", ") + ": " + help
        }.joined(separator: "; ")
        actions = uses.flatMap { names, _ in names.split(separator: " ").map(String.init) }
    }

    /// Returns whether the option applies to `action`.
    package func belongs(to action: String) -> Bool { actions.isEmpty || actions.contains(action) }

    package static let help = OptionSpecification("--help", short: "-h", help: "show this help")
}
