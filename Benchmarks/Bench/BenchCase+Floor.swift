import BenchmarkKit

/// A single write beside the least that the machine allows.
extension BenchCase {
    static func floors(_ arguments: BenchArguments) -> [BenchCase] {
        // Fresh servers of Apache would not be warm.
        guard arguments.rival != .apache, let entry = Catalogue.all.first(where: { $0.name == "set-1x1" }) else {
            return []
        }
        return [(1, "one server"), (3, "three servers")].map { servers, text in
            BenchCase(
                name: "floor-\(servers)", section: .floor,
                text: "the rate of set-1x1 on \(text), as a share of a minimal program's", unit: "%",
                moreIsBetter: true,
                isQuick: false, needsOwnServers: true
            ) { target in
                try await target.withFreshServers(servers) { fresh in
                    let own = try sample(entry.run(fresh.engine()), isTime: false)
                    let floor = try WriteFloor.rate(
                        servers: servers, seconds: arguments.measuredSeconds, in: target.folder)
                    return Sample(
                        100 * own.values[0] / floor, details: ["per_second": own.values[0], "floor_per_second": floor],
                        problem: own.problem)
                }
            }
        }
    }
}
