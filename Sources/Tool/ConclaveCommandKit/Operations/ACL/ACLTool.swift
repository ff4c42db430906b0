import ConclaveArguments
import ConclaveClient
import ConclaveCore

/// `conclave acl`: finds nodes that any client may access, and sets ACLs.
package enum ACLTool: ToolCommand {
    static let recursive = OptionSpecification(
        "--recursive", short: "-R", for: ["set": "also set the ACL of all nodes below PATH"])
    static let readable = OptionSpecification("--readable", for: ["check": "also list world-readable nodes"])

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
            var (paths, isComplete) = ([String](), true)
            // The command continues past nodes that deny access.
            func pass(_ error: ZooKeeperError) throws {
                guard error.code == .noAuth else { throw error }
                isComplete = false
                context.console.errorLine("\(error)".visible())
            }
            try await SubtreeWalk(of: root, client).forEach { path, error in
                paths.append(path)
                try error.map(pass)
            }
            var count = 0
            if let list {
                try await SubtreeWalk.ask(paths) { path throws(ZooKeeperError) in
                    try await client.setACL(of: path, to: list)
                } take: { _, result in
                    if case .failure(let error) = result { try pass(error) } else { count += 1 }
                }
                context.console.errorLine("\(count) of \(paths.count) nodes are set")
                return isComplete ? ExitCode.success : ExitCode.failed
            }
            try await SubtreeWalk.ask(paths) { path throws(ZooKeeperError) in
                try await client.acl(of: path).acl
            } take: { path, result in
                switch result {
                case .failure(let error): try pass(error)
                case .success(let acl):
                    guard arguments.has(readable) ? !acl.grantedToEverybody.isEmpty : acl.grantsChangesToEverybody
                    else { return }
                    context.console.line("\(path.visible())\t\(acl.grantedToEverybody.letters)")
                    count += 1
                }
            }
            context.console.errorLine("\(count) of \(paths.count) nodes are open")
            return count == 0 && isComplete ? ExitCode.success : ExitCode.failed
        }
    }
}
