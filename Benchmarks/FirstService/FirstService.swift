import Foundation
import Recipes

/// `first-service SERVERS`: the first service of the manual, which `Benchmarks/stopped-leader` stops again and again.
///
/// It prints a line when its work as the leader begins, and another when that work has ended. `ManualServiceTests`
/// checks that the code in `main` is that of the page.
@main
struct FirstService {
    struct Limits: Codable, ConfigurationValue {}

    static func main() async throws {
        guard CommandLine.arguments.count == 2 else {
            FileHandle.standardError.write(Data("usage: first-service SERVERS\n".utf8))
            exit(2)
        }
        let servers = CommandLine.arguments[1]
        try await withEnsembleClient(
            connectingTo: servers, stopsOnSignal: true
        ) { ensemble in
            try await withThrowingTaskGroup { group in
                group.addTask {
                    let billing = MasterElection(
                        ensemble, at: "/masters/billing", identity: "host-7")
                    try await billing.run { term in
                        try await runBilling(term: term.token)
                        return .competeAgain
                    }
                }
                group.addTask {
                    let limits = SharedConfiguration<Limits>(
                        ensemble, at: "/config/limits")
                    for try await revision in limits.updates { apply(revision.value) }
                }
                // The first error cancels the other tasks and ends the service.
                for try await _ in group {}
            }
        }
    }

    static func runBilling(term: FencingToken) async throws {
        // A file handle has no buffer, so the lines of all replicas reach a shared pipe in their true order.
        FileHandle.standardOutput.write(Data("began \(getpid())\n".utf8))
        defer { FileHandle.standardOutput.write(Data("ended \(getpid())\n".utf8)) }
        try await Task.sleep(for: .seconds(600))
    }

    static func apply(_ limits: Limits) {}
}
