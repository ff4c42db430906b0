/// What a command is called, what it takes and how it explains itself. The parser, the help and the completion of shells are
/// made from it.
package struct CommandSpecification: Sendable {
    /// How a command line is divided after the name of the command.
    package enum Form: Sendable {
        /// Options and arguments in any order; `--` ends the options.
        case mixed
        /// The first argument ends the options: what follows belongs to a language of its own.
        case optionsFirst
        /// Options and arguments in any order; after `--` stands a command that is run, unless the first argument is an action.
        case runsCommand
    }

    package let name: String
    package let summary: String
    /// What stands after the name in the usage line.
    package let usage: String
    package let details: String
    package let form: Form
    /// What the first argument can be, if it says what to do.
    package let actions: [ActionSpecification]
    package let options: [OptionSpecification]
    /// Whether actions refuse options that mean nothing to them. Otherwise they ignore them.
    package let refusesIdleOptions: Bool
    /// The fewest and the most arguments. Actions have their own.
    package let arguments: ClosedRange<Int>
    /// What the shell offers for an argument.
    package let offers: Offer
    /// Exit statuses beyond 0, 1 and 2, with what they mean.
    package let statuses: [(status: Int32, meaning: String)]
    /// Whether it is left out of the list of commands.
    package let isHidden: Bool

    /// - Parameter besides: what it can do besides, if its first argument says so.
    package init(
        _ name: String, summary: String, usage: String, details: String = "", form: Form = .mixed,
        besides: [ActionSpecification] = [], options: [OptionSpecification] = [], arguments: ClosedRange<Int> = 0...0,
        offers: Offer = .nothing,
        statuses: [(status: Int32, meaning: String)] = [], isHidden: Bool = false
    ) {
        self.name = name
        self.summary = summary
        self.usage = usage
        self.details = details
        self.form = form
        actions = besides
        self.options = options + [.help]
        refusesIdleOptions = true
        self.arguments = arguments
        self.offers = offers
        self.statuses = statuses
        self.isHidden = isHidden
    }

    /// A command that can do several things.
    package init(
        _ name: String, summary: String, usage: String = "ACTION PATH … [OPTIONS]", actions: [ActionSpecification],
        details: String = "", options: [OptionSpecification] = [], refusesIdleOptions: Bool = false,
        statuses: [(status: Int32, meaning: String)] = []
    ) {
        self.name = name
        self.summary = summary
        self.usage = usage
        self.details = details
        form = .mixed
        self.actions = actions
        self.options = options + [.help]
        self.refusesIdleOptions = refusesIdleOptions
        arguments = 1...Int.max
        offers = .nothing
        self.statuses = statuses
        isHidden = false
    }
}
