import ConclaveArguments
import ConclaveCore
import ConclaveStorage
import ConclaveSystem

/// `conclave snapshot`: what is in a snapshot.
package enum SnapshotTool: ToolCommand {
    static let verbose = OptionSpecification(
        "--verbose", help: "print every node with its stat, the sessions and the access control lists")
    static let json = OptionSpecification(
        "--json", help: "print one JSON object per line; with --verbose one for each node")

    package static let specification = CommandSpecification(
        "snapshot", summary: "summarise a snapshot and check it for corruption", usage: "[OPTIONS] FILE",
        examples: "conclave snapshot data/version-2/snapshot.100000a3f",
        details: """
            Verifies the checksums, and prints the numbers of nodes, sessions and ACLs, the largest subtrees and the \
            digest. FILE is a Conclave or Apache ZooKeeper snapshot (version-2/snapshot.…, optionally .gz or .snappy), \
            and is not modified.
            """,
        options: [verbose, json], arguments: 1...1, offers: .files,
        statuses: [(ExitCode.failed, "the snapshot is corrupt or cannot be read")])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let path = arguments.positional[0]
        let base = String(path.split(separator: "/").last ?? "")
        guard let name = FileName.snapshot(base) else {
            throw ToolFailure(
                "\(path) is not the name of a snapshot: expected snapshot.ZXID, snapshot.ZXID.gz or snapshot.ZXID.snappy"
            )
        }
        var target = SnapshotSummary(
            console: context.console, isVerbose: arguments.has(verbose), isJSON: arguments.has(json))
        do {
            let report = try StoredFile.readSnapshot(path, name: name, disk: FileDisk(), into: &target)
            target.finish(report)
            return ExitCode.success
        } catch {
            target.details.flush()
            if arguments.has(json) {
                let members: [(key: String, value: JSON)] = [
                    ("state", "damaged"), ("reason", .string(error.message)),
                    ("offset", error.offset.map(JSON.integer) ?? .null),
                ]
                context.console.line(JSON.object(members).text)
            }
            throw ToolFailure((error.code == .corrupt ? "damaged: " : "") + error.description)
        }
    }
}
