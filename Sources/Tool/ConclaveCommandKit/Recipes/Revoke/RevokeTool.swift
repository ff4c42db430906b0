import ConclaveArguments
import ConclaveClient
import ConclaveCore
import Recipes

/// `conclave revoke`: asks the holders of a lock or semaphore to release it.
package enum RevokeTool: ToolCommand {
    package static let specification = CommandSpecification(
        "revoke", summary: "ask the holders of a lock or lease to release it", usage: "PATH [OPTIONS]",
        examples: "conclave revoke /locks/sweep",
        details: """
            Sends a revocation request to every holder at PATH, as Curator's Revoker does, and prints their names. \
            Holders must opt in: 'conclave lock --revocable' stops its command, a Swift program awaits \
            revocationRequested(), and a Java program uses makeRevocable. The leader of an election cannot be revoked.
            """,
        options: ConnectionOptions.all, arguments: 1...1,
        statuses: ConnectionOptions.statuses + [(ExitCode.failed, "PATH has no holder, or is an election")])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let path = try arguments.path(at: 0, allowsRoot: true)
        let asked = try await ConnectionOptions.withClient(arguments, context) { client in
            let contenders = Contenders(client, at: path)
            var holders = try await contenders.list().filter(\.isHolder)
            if holders.isEmpty {
                holders = try await DistributedSemaphore(client, at: path, limit: 1).contenders().filter(\.isHolder)
            }
            if holders.isEmpty {
                holders = try await DistributedLock(client, at: path, order: .firstCome).contenders()
            }
            if holders.contains(where: { CandidateNode(at: $0.path) != nil }) {
                throw ToolFailure("\(path) is an election, whose leader cannot be revoked; stop the leader's process")
            }
            var asked: [Contender] = []
            for holder in holders where try await contenders.requestRevocation(of: holder) { asked.append(holder) }
            return asked
        }
        if asked.isEmpty { throw ToolFailure("nobody holds \(path)") }
        for holder in asked {
            let name = holder.identity.isEmpty ? "session \(holder.session)" : holder.identity
            context.console.line("asked \(DataText.text(Array(name.utf8), forTerminal: true))")
        }
        // Only a person gets this note, because cron would mail it after every successful run.
        if context.console.isTerminal {
            context.console.errorLine(
                "A holder that was started without --revocable keeps \(path); stop its process instead.")
        }
        return ExitCode.success
    }
}
