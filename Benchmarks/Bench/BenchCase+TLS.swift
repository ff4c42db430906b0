import BenchmarkKit
import ConclaveSystem

/// Raw requests at the secure port.
extension BenchCase {
    private static let encryptedLoads = ["get-1x1", "get-8x64", "set-8x64"]

    /// Apache's servers get these loads at their plain port, because that is the figure to beat.
    static func encrypted(_ arguments: BenchArguments) -> [BenchCase] {
        guard arguments.withTLS else { return [] }
        return Catalogue.all.filter { encryptedLoads.contains($0.name) }.map { entry in
            BenchCase(
                name: entry.name + "-tls", section: .operations, text: entry.text + " (Conclave uses TLS)",
                unit: "/s",
                moreIsBetter: true, isQuick: true, needsOwnServers: true
            ) { target in
                var engine = try target.engine()
                if let port = target.group.members[try target.group.leader()].securePort {
                    (engine.address, engine.tls) = (.loopback(port: port), target.group.keys?.context)
                }
                return try sample(entry.run(engine), isTime: false)
            }
        }
    }
}
