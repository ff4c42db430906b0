import ConclaveCore
import ConclaveSimulator
import ConclaveStorage
import Foundation
import TestLanes
import Testing

/// Three servers with four acknowledged entries each, every one of them whole or damaged: 4,096 states. In 2,401 of
/// them each entry is whole somewhere. `CONCLAVE_DAMAGE_MATRIX=all` tries all states instead of a sample.
///
/// Source: Alagappan et al., Protocol-Aware Recovery (FAST 2018).
@Suite(.aside) struct DamageMatrixTests {
    @Test("Three servers with corrupt logs heal if every entry is intact on one of them, and otherwise do not serve")
    func matrix() throws {
        let step = ProcessInfo.processInfo.environment["CONCLAVE_DAMAGE_MATRIX"] == "all" ? 1 : effort(229, full: 29)
        let whole = try ReplicaRing.written()
        let entries = Array(try whole.disk(1).entries().suffix(4))
        var (healed, waiting) = (0, 0)
        for state in stride(from: 0, to: 4_096, by: step) {
            var (ring, random) = (whole, SeededRandom(seed: UInt64(state)))
            try ring.restart { id, disk in
                var bytes = try #require(disk.contents(of: SimulatedDisk.firstLog))
                for (index, entry) in entries.enumerated() where state >> (4 * (Int(id.rawValue) - 1) + index) & 1 == 1
                {
                    if Bool.random(using: &random) {
                        bytes[Int.random(in: entry, using: &random)] ^= 1 << UInt8.random(in: 0...7, using: &random)
                    } else {
                        for place in entry { bytes[place] = .random(in: 1...255, using: &random) }
                    }
                }
                disk.put(bytes, at: SimulatedDisk.firstLog)
            }
            ring.advance(milliseconds: 3_000)
            if ring.allServe(1...4) { healed += 1 }
            if ring.serving.isEmpty { waiting += 1 }
            let isLost = state & (state >> 4) & (state >> 8) != 0
            #expect(isLost ? ring.serving.isEmpty : ring.allServe(1...4), "state \(state): \(ring.notes)")
        }
        if step == 1 { print("\(healed) states have healed with every write, \(waiting) wait for a person") }
    }
}
