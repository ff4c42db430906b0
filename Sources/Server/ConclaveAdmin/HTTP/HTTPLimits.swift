import ConclaveCore

/// The limits of the admin port, the port for Prometheus and the console.
package enum HTTPLimits {
    package static let head = Limit(
        "request line and headers", 8_192, .bytes, beyond: "Status 431.", reason: "They are buffered until complete.")

    static let connections = Limit(
        "connections at one HTTP port", 50, .connections,
        beyond: "The longest idle connection is closed. If none is idle, the new connection is closed.",
        reason: "Idle browsers must not block health probes.")

    static let idleTime = Limit(
        "wait for a request, or for an answer to be read", 30, .seconds, setting: "admin.idleTimeout",
        beyond: "The server closes the connection.", reason: "Apache's default.")

    static let listed = Limit(
        "watches, sessions or connections that a command lists", 100_000, .items,
        beyond: "The command answers with an error.", reason: "The response is built in memory.")

    package static let answer = Limit(
        "answer of a command", 67_108_864, .bytes, beyond: "Status 503.", reason: "It is buffered until it is read."
    )

    static let upload = Limit(
        "snapshot that is restored over HTTP", 4_294_967_296, .bytes, beyond: "Status 413. Restore from files.",
        reason: "The old and the new tree are in memory together.")

    package static let filePart = Limit(
        "part of a file that a backup reads over HTTP", 1_048_576, .bytes,
        beyond: "Status 400. `conclave backup` asks for several parts.", reason: "Other commands wait while it is read."
    )

    static let openFiles = Limit(
        "files that a backup keeps open over HTTP", 160, .items, beyond: "Status 429. `conclave backup` tries again.",
        reason: "Each uses one of the server's file descriptors.")

    package static let fileAnswerTime = Limit(
        "wait of a backup for the admin port", 30, .seconds, beyond: "`conclave backup` tries again.",
        reason: "An unresponsive connection must not stall a backup unnoticed.")

    static let data = Limit(
        "data that the console shows or writes", 65_536, .bytes,
        beyond: "The console shows only the beginning, and refuses to write.",
        reason: "Clients wait while a view is built.")

    static let path = Limit(
        "path that the admin port lists", 2_048, .bytes, beyond: "The node is omitted, or its name is truncated.",
        reason: "It has to fit into a request line.")

    static let recipes = Limit(
        "recipes that the console lists", 5_000, .items,
        beyond: "The console says so, and a search finds the others. Metrics count all.",
        reason: "Their paths are kept and sorted.")

    static let waits = Limit(
        "holders and waiters in the console's search for deadlocks", 2_000, .nodes,
        beyond: "The console says that it has left some out.", reason: "Clients wait while the search runs.")

    static let retriedLetters = Limit(
        "dead letters that the console retries at once", 100, .items, beyond: "The console offers only the oldest.",
        reason: "They move in one transaction.")

    static let contenders = Limit(
        "contenders of one recipe that the console and metrics look at", 500, .nodes,
        beyond: "Further contenders are counted as waiters.", reason: "Clients wait while they are sorted.")

    static let sessions = Limit(
        "connections of another server that the console asks for", 5_000, .connections,
        beyond: "That server's sessions are listed without connection details, which its own console shows.",
        reason: "That server's clients wait while it answers `cons`.")

    static let searches = Limit(
        "searches of the console that run at once", 16, .items, beyond: "Status 429. The page tries again.",
        reason: "All searches share half a millisecond of each iteration of the server's event loop.")

    /// The limits above, grouped for the generated page docs/reference/Limits.md.
    package static let all: [(title: String, limits: [Limit])] = [
        (
            "Admin port and console",
            [
                head, connections, idleTime, listed, answer, upload, filePart, openFiles, fileAnswerTime, data, path,
                recipes, waits, retriedLetters, contenders, sessions, searches,
            ]
        )
    ]
}
