/// A command's name, arguments, options and documentation. The parser, the help and the shell completion scripts are
/// all derived from it.
package struct CommandSpecification: Sendable {
    /// The syntax of the words that follow the command's name.
    package enum Form: Sendable {
        /// Options and arguments in any order; `--` ends the options.
        case mixed
        /// Options must come first. Everything from the first positional argument on is passed to the command unparsed.
        case optionsFirst
        /// Options and arguments may be mixed, and a command to run follows `--`, unless the first argument names an
        /// action.
        case runsCommand
    }

    package let name: String
    package let summary: String
    /// The synopsis that follows the command's name in the usage line.
    package let usage: String
    /// Typical command lines, one on each line. The help shows them before the details.
    package let examples: String
    package let details: String
    package let form: Form
    /// The subcommands that the first argument can name.
    package let actions: [ActionSpecification]
    package let options: [OptionSpecification]
    /// Whether it is an error to give an action an option that does not apply to it. If not, the option is ignored.
    package let rejectsUnusedOptions: Bool
    /// The allowed number of positional arguments. An action has its own range instead.
    package let arguments: ClosedRange<Int>
    /// The shell completions for positional arguments.
    package let offers: Offer
    /// Exit statuses beyond 0, 1 and 2, with what they mean.
    package let statuses: [(status: Int32, meaning: String)]
    /// Whether the command is omitted from the list of commands.
    package let isHidden: Bool

    /// Creates a command with a main form.
    ///
    /// - Parameter besides: Additional subcommands that the first argument can select instead of the main form.
    package init(
        _ name: String, summary: String, usage: String, examples: String = "", details: String = "",
        form: Form = .mixed, besides: [ActionSpecification] = [], options: [OptionSpecification] = [],
        arguments: ClosedRange<Int> = 0...0, offers: Offer = .nothing,
        statuses: [(status: Int32, meaning: String)] = [], isHidden: Bool = false
    ) {
        self.name = name
        self.summary = summary
        self.usage = usage
        self.examples = examples
        self.details = details
        self.form = form
        actions = besides
        self.options = options + [.help]
        rejectsUnusedOptions = true
        self.arguments = arguments
        self.offers = offers
        self.statuses = statuses
        self.isHidden = isHidden
    }

    /// Creates a command whose first argument must name one of `actions`.
    package init(
        _ name: String, summary: String, usage: String = "ACTION PATH … [OPTIONS]", actions: [ActionSpecification],
        examples: String = "", details: String = "", options: [OptionSpecification] = [],
        rejectsUnusedOptions: Bool = false, statuses: [(status: Int32, meaning: String)] = []
    ) {
        self.name = name
        self.summary = summary
        self.usage = usage
        self.examples = examples
        self.details = details
        form = .mixed
        self.actions = actions
        self.options = options + [.help]
        self.rejectsUnusedOptions = rejectsUnusedOptions
        arguments = 1...Int.max
        offers = .nothing
        self.statuses = statuses
        isHidden = false
    }
}
