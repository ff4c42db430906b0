import Foundation
import Recipes

/// `named-replica SERVERS NAME`: a service that prints each rate that it uses, and crashes on a rate of zero.
@main
struct NamedReplica {
    struct Limits: Codable, ConfigurationValue { var rate = 100 }

    static func main() async throws {
        guard CommandLine.arguments.count == 3 else {
            FileHandle.standardError.write(Data("usage: named-replica SERVERS NAME\n".utf8))
            exit(2)
        }
        let (servers, hostName) = (CommandLine.arguments[1], CommandLine.arguments[2])
        try await withEnsembleClient(connectingTo: servers) { ensemble in
            let limits = LiveConfiguration(ensemble, at: "/limits", default: Limits(), as: hostName)
            try await limits.ready()
            var last: Int?
            while true {
                let rate = limits.value.rate
                if rate == 0 { _exit(70) }
                if rate != last { FileHandle.standardOutput.write(Data("rate \(rate)\n".utf8)) }
                last = rate
                try await Task.sleep(for: .milliseconds(10))
            }
        }
    }
}
