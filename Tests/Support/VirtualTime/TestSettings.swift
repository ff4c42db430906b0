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
            let message = "error: \(name) must be a whole number from \(lowest) to \(Int64.max), but is \(text)\n"
            FileHandle.standardError.write(Data(message.utf8))
            exit(2)
        }
        let first = number("CONCLAVE_TEST_SEED", from: 0)
        seeds = first...first + number("CONCLAVE_TEST_SEED_COUNT", from: 1) - 1
        let servers = environment["CONCLAVE_TEST_SERVERS"]
        (usesSockets, foreignServers) = (servers != nil, servers == "bundled" ? nil : servers)
        isPartialBuild = environment["CONCLAVE_BUILD_ONLY"] != nil
        printsTraces = environment["CONCLAVE_TEST_TRACES"] == "1"
    }
}
