// A service whose three replicas elect a leader among themselves. Start it in three terminals, with the arguments 1, 2
// and 3. docs/library/Embedding.md explains what to change for production.
import Foundation
import RecipesEmbedded

let members = ["127.0.0.1:7110", "127.0.0.1:7120", "127.0.0.1:7130"]
guard CommandLine.arguments.count == 2, let number = Int(CommandLine.arguments[1]), (1...3).contains(number) else {
    log("usage: embedded-service 1|2|3")
    exit(2)
}

let options = EmbeddedEnsembleOptions(role: .member(members[number - 1])) { event in
    if event.level >= .warning { log("\(event.level): \(event)") }
}
do {
    // No secret is needed, because all members are on loopback.
    try await withEmbeddedEnsemble(
        members: members, dataDirectory: "embedded-service-data/\(number)", secret: nil, options: options,
        stopsOnSignal: true
    ) { ensemble in
        log("Replica \(number) (process \(getpid())) is standing by.")
        try await Singleton(ensemble, at: "/billing", identity: "replica \(number)").run { term in
            defer { log("Replica \(number) no longer leads.") }
            while true {
                log("Replica \(number) leads with token \(term.token).")
                try await Task.sleep(for: .seconds(2))
            }
        }
    }
} catch {
    log("embedded-service: \(error)")
    exit(1)
}

@Sendable func log(_ line: String) { FileHandle.standardError.write(Data((line + "\n").utf8)) }
