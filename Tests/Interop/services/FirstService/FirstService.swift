import Foundation
import Recipes

/// `first-service SERVERS`: the first service of the manual, which the checks `stopped-leader` stop again and again.
///
/// It prints a line when its work as the leader begins, and another when that work has ended. `ManualServiceTests`
/// checks that the code in `main` is that of the page.
@main
struct FirstService {
    struct Limits: Codable, ConfigurationValue { var rate: Int }

    static func main() async throws {
        guard CommandLine.arguments.count == 2 else {
            FileHandle.standardError.write(Data("usage: first-service SERVERS\n".utf8))
            exit(2)
        }
        let servers = CommandLine.arguments[1]
        try await withEnsembleClient(
            connectingTo: servers, stopsOnSignal: true
        ) { ensemble in
            let limits = LiveConfiguration(
                ensemble, at: "/config/limits", default: Limits(rate: 100))
            try await limits.ready()
            let billing = Singleton(ensemble, at: "/singletons/billing")
            try await withThrowingTaskGroup { group in
                group.addTask {
                    try await billing.run { term in
                        try await runBilling(term: term.token)
                    }
                }
                group.addTask {
                    // Request handlers read these properties without a request.
                    show(limits.value.rate, billing.isLeader)
                    try await serve()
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

    static func show(_ rate: Int, _ isLeader: Bool) {}

    static func serve() async throws { try await Task.sleep(for: .seconds(600)) }
}
