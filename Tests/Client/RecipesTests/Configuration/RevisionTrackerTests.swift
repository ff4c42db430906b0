import ConclaveCore
import Testing

@testable import Recipes

@Suite("Counting skipped revisions")
struct RevisionTrackerTests {
    static func stat(czxid: Int64 = 1, mzxid: Int64, version: Int32) -> Stat {
        Stat(
            czxid: Zxid(rawValue: czxid), mzxid: Zxid(rawValue: mzxid), ctime: 0, mtime: 0, version: version,
            cversion: 0,
            aversion: 0, ephemeralOwner: .none, dataLength: 0, numChildren: 0, pzxid: Zxid(rawValue: czxid))
    }

    @Test("The first observed revision reports no skipped revisions, whatever its version")
    func first() {
        var tracker = RevisionTracker()
        #expect(tracker.observe(Self.stat(mzxid: 9, version: 12)) == .new(skipped: 0, recreated: false))
    }

    @Test("A revision tracker counts skipped versions exactly, and reports a repeated revision as unchanged")
    func gaps() {
        var tracker = RevisionTracker()
        _ = tracker.observe(Self.stat(mzxid: 2, version: 1))
        #expect(tracker.observe(Self.stat(mzxid: 2, version: 1)) == .unchanged)
        #expect(tracker.observe(Self.stat(mzxid: 3, version: 2)) == .new(skipped: 0, recreated: false))
        #expect(tracker.observe(Self.stat(mzxid: 8, version: 7)) == .new(skipped: 4, recreated: false))
    }

    @Test("A revision tracker counts the skipped revisions of a recreated node from version zero")
    func recreated() {
        var tracker = RevisionTracker()
        _ = tracker.observe(Self.stat(mzxid: 2, version: 40))
        #expect(tracker.observe(Self.stat(czxid: 50, mzxid: 53, version: 3)) == .new(skipped: 3, recreated: true))
    }

    @Test("A revision tracker counts skipped revisions correctly when the version wraps around")
    func wraps() {
        var tracker = RevisionTracker()
        _ = tracker.observe(Self.stat(mzxid: 2, version: .max))
        #expect(tracker.observe(Self.stat(mzxid: 3, version: .min + 1)) == .new(skipped: 1, recreated: false))
    }
}
