import ConclaveArguments
import ConclaveClient
import ConclaveCore

/// `conclave acl`: finds nodes that any client may access, and sets ACLs.
package enum ACLTool: ToolCommand {
    static let recursive = OptionSpecification(
        "--recursive", short: "-R", for: ["set": "also set the ACL of all nodes below PATH"])
    static let readable = OptionSpecification("--readable", for: ["check": "also list world-readable nodes"])

    /// The number of nodes for which requests are sent concurrently.
    private static let batch = 200

    package static let specification = CommandSpecification(
        "acl", summary: "find unprotected nodes, and set ACLs",
        actions: [
            .init("check", "PATH", arguments: 1...1, help: "list the world-writable nodes at and below PATH"),
            .init("set", "PATH LIST", arguments: 2...2, help: "replace the access control list"),
        ],
        examples: """
            conclave acl set --recursive /shop x509:CN=shop:cdrwa,x509:CN=monitor:r
            conclave acl check /shop
            """,
        details: """
            LIST is SCHEME:ID:PERMISSIONS[,…]. The permissions are c (create), d (delete), r (read), w (write) and a \
            (admin). auth::cdrwa grants all of them to the identities that this command connects with. Nodes that are \
            created while the set action is running may be missed, so run the check action afterwards.
            """,
        options: [recursive, readable] + ConnectionOptions.all,
        statuses: [(ExitCode.failed, "check found unprotected nodes, or a node could not be read or changed")]
            + ConnectionOptions.statuses)

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let root = try arguments.path(at: 1, allowsRoot: true)
        let logins = try ConnectionOptions.options(arguments, context).credentials
        let list =
            arguments.action == "set" ? try ACLText.parse(argument: arguments.positional[2], logins: logins) : nil
        return try await ConnectionOptions.withClient(arguments, context) { client in
            if let list, !arguments.has(recursive) {
                if try await client.setACL(of: root, to: list).numChildren > 0 {
                    context.console.errorLine(
                        "the nodes below \(root.visible()) keep their ACLs; --recursive sets them too")
                }
                return ExitCode.success
            }
            var walk = Walk(client: client, root: root, console: context.console)
            let paths = try await walk.paths()
            if let list {
                let done = try await walk.ask(paths) { try await client.setACL(of: $0, to: list).version }
                context.console.errorLine("\(done.count) of \(paths.count) nodes are set")
                return walk.isComplete ? ExitCode.success : ExitCode.failed
            }
            let countsReading = arguments.has(readable)
            let open = try await walk.ask(paths) { path -> String? in
                let acl = try await client.acl(of: path).acl
                let isOpen = countsReading ? !acl.grantedToEverybody.isEmpty : acl.grantsChangesToEverybody
                return isOpen ? "\(path.visible())\t\(acl.grantedToEverybody.letters)" : nil
            }
            for line in open { context.console.line(line) }
            context.console.errorLine("\(open.count) of \(paths.count) nodes are open")
            return open.isEmpty && walk.isComplete ? ExitCode.success : ExitCode.failed
        }
    }

    /// Traverses a subtree, and continues past nodes that deny access. It keeps all paths in memory.
    private struct Walk {
        let client: ZooKeeperClient
        let root: String
        let console: Console
        private(set) var isComplete = true

        /// Returns all paths in the subtree, with parents before their children.
        mutating func paths() async throws -> [String] {
            var (all, level) = ([String](), [root])
            while !level.isEmpty {
                all += level
                level = try await ask(level) { [client] path in
                    try await client.children(of: path).names.map { (path == "/" ? "/" : path + "/") + $0 }
                }.flatMap { $0 }
            }
            return all
        }

        /// Runs `question` for each path, and returns the results that are not `nil` in the order of the paths.
        mutating func ask<Answer: Sendable>(
            _ paths: [String], _ question: @escaping @Sendable (String) async throws -> Answer?
        ) async throws -> [Answer] {
            var answers: [Answer] = []
            for start in stride(from: 0, to: paths.count, by: batch) {
                let results = await withTaskGroup(of: (Int, Result<Answer?, any Error>).self) { group in
                    for index in paths[start...].prefix(batch).indices {
                        group.addTask {
                            do { return (index, .success(try await question(paths[index]))) } catch {
                                return (index, .failure(error))
                            }
                        }
                    }
                    return await group.reduce(into: []) { $0.append($1) }
                }
                for (index, result) in results.sorted(by: { $0.0 < $1.0 }) {
                    do { try result.get().map { answers.append($0) } } catch { try pass(error, at: paths[index]) }
                }
            }
            return answers
        }

        private mutating func pass(_ error: any Error, at path: String) throws {
            let code = (error as? ZooKeeperError)?.code
            if code == .noNode, path != root { return }
            guard code == .noAuth else { throw error }
            isComplete = false
            console.errorLine("\(error)".visible())
        }
    }
}
