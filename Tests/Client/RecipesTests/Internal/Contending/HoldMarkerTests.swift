import ConclaveCore
import Testing

@testable import Recipes

@Suite("Lock delay markers")
struct HoldMarkerTests {
    @Test("Lock delay markers survive a round trip, and count as orphans only if their contender is gone")
    func markers() throws {
        let lost = HoldMarker(of: AttemptID(high: 5, low: 6), delay: .seconds(30))
        let marker = HoldMarker(of: AttemptID(high: 1, low: 2), delay: .seconds(1) + .nanoseconds(1))
        #expect(marker.delayMilliseconds == 1_001)
        #expect(HoldMarker(marker.text) == marker)
        #expect(ContenderName(marker.text) == nil)
        for text in [
            "", "_c_x-held-1ms", marker.text + "0", "_c_\(marker.id)-held--1ms", "_c_\(marker.id)-held-3600001ms",
        ] {
            #expect(HoldMarker(text) == nil, "\(text)")
        }
        let alive = SampleNames.name(3, id: AttemptID(high: 1, low: 2))
        #expect(HoldMarker.orphans(among: [marker.text, lost.text, alive, "x"]) == [lost])
        #expect(HoldMarker.orphans(among: [lost.text, marker.text]).count == 2)
    }
}
