import Foundation

/// The environment variables that choose how `.virtual` tests run. `Tests/README.md` describes them.
struct TestSettings {
    static let current = TestSettings()

    let seeds: ClosedRange<UInt64>
    let usesSockets: Bool
    let foreignServers: String?
    let printsTraces: Bool
    /// Whether only some test targets were built, as `.ci/test` does.
    let isPartialBuild: Bool

    private init() {
        let environment = ProcessInfo.processInfo.environment.filter { !$0.value.isEmpty }
        func number(_ name: String, from lowest: Int64) -> UInt64 {
            guard let text = environment[name] else { return 1 }
            if let number = Int64(text), number >= lowest { return UInt64(number) }
            Self.refuse("\(name) must be a whole number from \(lowest) to \(Int64.max), but is \(text)")
        }
        // With a misspelt name, a pass on one seed would look like a pass on a hundred.
        let known = ["EFFORT", "MINUTES", "SEED", "SEED_COUNT", "SERVERS", "TRACES"].map { "CONCLAVE_TEST_" + $0 }
        if let name = environment.keys.first(where: { $0.hasPrefix("CONCLAVE_TEST_") && !known.contains($0) }) {
            Self.refuse("\(name) is unknown; the tests read \(known.joined(separator: ", "))")
        }
        let first = number("CONCLAVE_TEST_SEED", from: 0)
        seeds = first...first + number("CONCLAVE_TEST_SEED_COUNT", from: 1) - 1
        let servers = environment["CONCLAVE_TEST_SERVERS"]
        (usesSockets, foreignServers) = (servers != nil, servers == "bundled" ? nil : servers)
        isPartialBuild = environment["CONCLAVE_BUILD_ONLY"] != nil
        printsTraces = environment["CONCLAVE_TEST_TRACES"] == "1"
    }

    private static func refuse(_ reason: String) -> Never {
        FileHandle.standardError.write(Data("error: \(reason)\n".utf8))
        exit(2)
    }
}
