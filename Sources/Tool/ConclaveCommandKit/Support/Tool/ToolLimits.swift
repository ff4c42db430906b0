import ConclaveCore

/// The limits of the command-line tool, which also appear in docs/reference/Limits.md.
enum ToolLimits {
    static let input = Limit(
        "standard input that is read whole, or one line of it", 268_435_456, .bytes,
        beyond: "The command fails without sending that input.",
        reason: "It is kept in memory until it is known to be complete.")

    static let searchedNodes = Limit(
        "nodes below a path in which `inspect` looks for locks", 100_000, .nodes,
        beyond: "The command lists the locks that it has found, and says that there may be more.",
        reason: "Reading takes one request per hundred nodes.")

    static let all: [(title: String, limits: [Limit])] = [("Command-line tool", [input, searchedNodes])]
}
