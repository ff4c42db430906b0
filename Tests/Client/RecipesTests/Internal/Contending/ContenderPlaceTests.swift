import ConclaveCore
import Testing

@testable import Recipes

@Suite("A contender's place among a lock's sequential nodes")
struct ContenderPlaceTests {
    private typealias Names = SampleNames

    private static func place(
        _ kind: String, among others: [String], isShared: Bool = false, ownHolds: Set<NodeName> = []
    ) throws -> ContenderPlace {
        let own = try #require(ContenderName(Names.name(5, kind)))
        return try #require(
            ContenderPlace(of: own, isShared: isShared, among: others + [own.text], ownHolds: ownHolds))
    }

    @Test("An exclusive contender waits for its immediate predecessor, whether that is a reader or a writer")
    func exclusive() throws {
        let before = [Names.other(1), Names.other(4, "__READ__"), Names.other(3), Names.other(6), "config"]
        let place = try Self.place("lock-", among: before)
        #expect(place.predecessor?.text == Names.other(4, "__READ__"))
        #expect(place.ahead == 3)
        #expect(try Self.place("lock-", among: [Names.other(6)]).predecessor == nil)
    }

    @Test("A reader waits for the last writer before it, and a contender with an unknown prefix counts as a writer")
    func shared() throws {
        let readers = [Names.other(3, "__READ__"), Names.other(4, "__READ__")]
        #expect(try Self.place("__READ__", among: readers, isShared: true).predecessor == nil)
        let place = try Self.place("__READ__", among: readers + ["strange-0000000002", Names.other(1)], isShared: true)
        #expect(place.predecessor?.text == "strange-0000000002")
        #expect(place.ahead == 2)
    }

    @Test("A contender detects that its own task holds a node anywhere ahead of it")
    func ownHolds() throws {
        let held: Set<NodeName> = [NodeName(Names.other(1))]
        #expect(try Self.place("lock-", among: [Names.other(1), Names.other(3)], ownHolds: held).isBehindOwnHold)
        #expect(try !Self.place("lock-", among: [Names.other(3), Names.other(6)], ownHolds: held).isBehindOwnHold)
    }

    @Test("A contender whose node is missing from the listing has no position")
    func gone() throws {
        let own = try #require(ContenderName(Names.name(5)))
        #expect(ContenderPlace(of: own, isShared: false, among: [Names.other(1)]) == nil)
    }
}
