import ConclaveCore
import Recipes

/// The locks and leases held by enclosing `conclave` processes. They are used to detect self-deadlock, as in `conclave
/// lock /a -- sh -c 'conclave lock /a -- …'`.
///
/// The variable `CONCLAVE_HELD` has one line for each hold, with its session id and path. Holds are matched by session,
/// because the same node can be reached through different server names and chroots.
struct EnclosingHolds: Sendable {
    static let variable = "CONCLAVE_HELD"

    private let sessions: Set<String>

    /// Returns `nil` if no enclosing process holds anything.
    init?(_ environment: [String: String]) {
        let lines = (environment[Self.variable] ?? "").split(separator: "\n")
        guard !lines.isEmpty else { return nil }
        sessions = Set(lines.compactMap { $0.split(separator: " ").first.map(String.init) })
    }

    static func add(_ session: SessionID, _ path: String, to environment: inout [String: String]) {
        let above = environment[variable].map { $0 + "\n" } ?? ""
        environment[variable] = above + "\(session) \(path)"
    }

    /// Returns whether a contender belongs to an enclosing `conclave` process.
    func contains(_ contender: Contender) -> Bool { sessions.contains(contender.session.description) }

    /// Throws if the requested hold cannot be granted until an enclosing command has ended.
    ///
    /// - Parameters:
    ///   - what: The noun for the error message, such as `lock` or `leadership`.
    ///   - isShared: Whether a shared (read) lock is requested.
    ///   - contenders: Lists the holders and waiters. It is called only if an enclosing process holds something.
    static func check(
        _ path: String, _ what: String, isShared: Bool = false, _ context: ToolContext,
        contenders: () async throws -> [Contender]
    ) async throws {
        guard let above = EnclosingHolds(context.environment) else { return }
        let queue = try await contenders()
        // An enclosing process holds even if it is not listed first, because its predecessor's release can be lost.
        guard let holder = queue.first(where: above.contains) else { return }
        // A nested reader can share the lock with the enclosing reader, unless a writer is already waiting between
        // them.
        if isShared, holder.isShared, queue.allSatisfy(\.isShared) { return }
        throw failure(path, what)
    }

    static func failure(_ path: String, _ what: String) -> ToolFailure {
        ToolFailure(
            "the \(what) at \(path) is held by the command that this one is part of; waiting for it would never end",
            status: ExitCode.notAcquired)
    }
}
