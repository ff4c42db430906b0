import ConclaveCore

/// The limits of the command-line tool, which also appear in docs/reference/Limits.md.
enum ToolLimits {
    static let input = Limit(
        "standard input that is read whole, or one line of it", 268_435_456, .bytes,
        beyond: "The command fails without sending that input.",
        reason: "It is kept in memory until it is known to be complete.")

    static let all: [(title: String, limits: [Limit])] = [("Command-line tool", [input])]
}
