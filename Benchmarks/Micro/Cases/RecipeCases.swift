import ConclaveLibC
import ConclaveSystem
import Foundation
import Recipes
import Synchronization

private let own = AttemptID(high: 1, low: 2)

private func contender(_ number: Int, _ id: AttemptID) -> String {
    let digits = String(number)
    return "_c_\(id.text)-lock-" + String(repeating: "0", count: 10 - digits.count) + digits
}

private struct Settings: Codable, ConfigurationValue {
    var rate = 100
    var greeting = "a text that is too long to be stored inline"
    var weights = ["a": 1]
}

/// Returns a live setting whose client has been closed, so that no background work is counted. Reading is the same in
/// every state.
private func quietSetting<Value: ConfigurationValue>(_ fallback: Value) throws -> LiveConfiguration<Value> {
    let port = try ReservedPort()
    let listener = try port.listen()
    defer { listener.close() }
    let ensemble = try EnsembleClient(connectingTo: "127.0.0.1:\(port.number)")
    let setting = LiveConfiguration(ensemble, at: "/settings", default: fallback)
    let isClosed = Atomic(false)
    Task {
        await setting.close()
        await ensemble.close()
        isClosed.store(true, ordering: .releasing)
    }
    while !isClosed.load(ordering: .acquiring) { usleep(1_000) }
    return setting
}

private struct Sales: Codable, ConfigurationValue {
    struct Sale: Codable {
        var name: String
        var percent: Int
        var length: Duration
    }

    var sales: [Sale] = []
    var rate = 1
}

/// Reads and updates a hand-written live setting with a list. The cost for each entry must not grow with the size.
private func settingUpdate(entries: Int) -> MicroCase {
    MicroCase("setting-update-\(entries)", "one entry of a setting that is read and updated", operations: entries) {
        let shared = try quietSetting(Sales()).shared
        let list = (0..<entries).map { #"{"name": "sale \#($0)", "percent": \#($0 % 50), "length": "\#($0)s"}"# }
        let stored = Array(#"{"sales": [\#(list.joined(separator: ", "))]}"#.utf8)
        return {
            let old = try shared.value(of: stored, version: 0, zxid: .zero)
            var new = old
            new.sales[0].percent += 1
            keep(try shared.edit(old, storedAs: stored) { _ in new }.bytes.count)
        }
    }
}

private struct Flags: Codable, ConfigurationValue {
    struct Flag: Codable {
        var name: String
        var enabled: Bool
        var percent, minVersion: Int?
        var owner, variant: String?
        var expires: Date?
        var regions: [String]?
    }

    var flags: [Flag] = []
}

/// Reads 2,000 flags as a live setting does, or with `JSONDecoder` for comparison.
private func settingRead(_ name: String, _ text: String, extraKeys: Bool, byFoundation: Bool = false) -> MicroCase {
    MicroCase("setting-read-\(name)", "one of 2,000 flags \(text)", operations: 2_000) {
        let extra =
            extraKeys ? #","description":"x","project":"web","stale":false,"type":"release","sticky":false"# : ""
        let flags = (0..<2_000).map { #"{"name":"flag-\#($0)","enabled":true\#(extra)}"# }
        let (shared, stored) = (
            try quietSetting(Flags()).shared, Array(#"{"flags":[\#(flags.joined(separator: ","))]}"#.utf8)
        )
        guard byFoundation else { return { keep(try shared.value(of: stored, version: 0, zxid: .zero).flags.count) } }
        return { keep(try JSONDecoder().decode(Flags.self, from: Data(stored)).flags.count) }
    }
}

/// The cost of the recipes' own decisions, without that of the requests that they make.
let recipeCases: [MicroCase] = [
    MicroCase("recipe-lock-32", "a place in a queue of 32 judged once", operations: 64) {
        let names = (0..<32).map { contender($0, $0 == 20 ? own : AttemptID(high: 9, low: UInt64($0))) }
        guard let name = ContenderName(names[20]) else { throw MicroError("no name") }
        return {
            for _ in 0..<64 {
                guard ContenderPlace(of: name, isShared: false, among: names)?.ahead == 20 else {
                    throw MicroError("another place")
                }
            }
        }
    },
    MicroCase("recipe-live-read", "one read of a live setting with three fields", operations: 1_024) {
        let setting = try quietSetting(Settings())
        return { for _ in 0..<1_024 { keep(setting.value.rate) } }
    },
    settingUpdate(entries: 100), settingUpdate(entries: 1_000),
    settingRead("known", "read by a live setting", extraKeys: false),
    settingRead("unknown", "with five unknown keys, read by a live setting", extraKeys: true),
    settingRead("foundation", "with five unknown keys, read by JSONDecoder", extraKeys: true, byFoundation: true),
]
