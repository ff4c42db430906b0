import ConclaveCore
import Recipes

/// What is held by the tools under which this one runs: `conclave lock /a -- sh -c 'conclave lock /a -- …'` would wait
/// for itself.
///
/// Commands find it in `CONCLAVE_HELD`: a line for each hold, its session and its path. Sessions are compared, because
/// the same place has several names: of servers, and with and without a chroot.
struct HeldAbove: Sendable {
    static let variable = "CONCLAVE_HELD"

    private let sessions: Set<String>

    /// `nil` where nothing is held above.
    init?(_ environment: [String: String]) {
        let lines = (environment[Self.variable] ?? "").split(separator: "\n")
        guard !lines.isEmpty else { return nil }
        sessions = Set(lines.compactMap { $0.split(separator: " ").first.map(String.init) })
    }

    static func add(_ session: SessionID, _ path: String, to environment: inout [String: String]) {
        let above = environment[variable].map { $0 + "\n" } ?? ""
        environment[variable] = above + "\(session) \(path)"
    }

    /// Whether a contender is the hold of a tool above this one.
    func contains(_ contender: Contender) -> Bool { sessions.contains(contender.session.description) }

    /// Fails if the hold that is wanted can only be had when a command above this one has ended.
    ///
    /// - Parameters:
    ///   - what: `lock`, `leadership`.
    ///   - isShared: whether it is wanted together with others who share.
    ///   - contenders: who holds and who waits; not asked for where nothing is held above.
    static func check(
        _ path: String, _ what: String, isShared: Bool = false, _ context: ToolContext,
        contenders: () async throws -> [Contender]
    ) async throws {
        guard let above = HeldAbove(context.environment) else { return }
        let queue = try await contenders()
        guard let holder = queue.first(where: { $0.isHolder && above.contains($0) }) else { return }
        // Readers pass each other, but not a writer who waits for one of them.
        if isShared, holder.isShared, queue.allSatisfy(\.isShared) { return }
        throw failure(path, what)
    }

    static func failure(_ path: String, _ what: String) -> ToolFailure {
        ToolFailure(
            "the \(what) at \(path) is held by the command that this one is part of; waiting for it would never end",
            status: ExitCode.notAcquired)
    }
}
