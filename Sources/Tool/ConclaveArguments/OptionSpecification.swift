/// An option that a command takes.
package struct OptionSpecification: Hashable, Sendable {
    /// The long name with its dashes: `--timeout`.
    package let name: String
    /// The short name with its dash: `-t`.
    package let short: String?
    /// What the value is called in the help; `nil` for a switch.
    package let value: String?
    /// Whether the value may be left out. It is then the empty text.
    package let isValueOptional: Bool
    package let help: String
    /// Whether it may be given more than once.
    package let repeats: Bool
    /// What the shell offers as its value.
    package let offers: Offer
    /// The actions of the command for which it means something; empty for all.
    package let actions: [String]
    /// Whether its value need not be text.
    package let takesBytes: Bool

    /// An option of one of these names has its short form in every command.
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

    /// An option for some of a command's actions.
    ///
    /// - Parameter uses: names of actions with blanks between them, and what the option means there.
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

    /// Whether it means something for an action.
    package func belongs(to action: String) -> Bool { actions.isEmpty || actions.contains(action) }

    package static let help = OptionSpecification("--help", short: "-h", help: "show this text")
}
