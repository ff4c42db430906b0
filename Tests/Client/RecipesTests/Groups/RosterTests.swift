import ConclaveClient
import ConclaveCore
import Testing

@testable import Recipes

@Suite("The roster of a group's subscriber")
struct RosterTests {
    static func names(_ members: [GroupMember]) -> [String] { members.map(\.name) }

    /// Has told of `a` and `b`.
    static func told() -> Roster {
        var roster = Roster(of: "/g")
        roster.listed(["b", "a"])
        roster.read([SampleNodes.node("1"), SampleNodes.node("2")], of: ["a", "b"])
        _ = roster.change()
        return roster
    }

    @Test("A roster's first change lists all members sorted by name, and is reported once even for an empty group")
    func first() throws {
        var empty = Roster(of: "/g")
        #expect(empty.needsListing)
        empty.listed([])
        let (nobody, nothing) = (empty.change(), empty.change())
        #expect(nobody?.isEmpty == true && nothing == nil)
        var roster = Roster(of: "/g")
        roster.listed(["b", "a"])
        #expect(!roster.needsListing && roster.unread == ["a", "b"])
        roster.read([SampleNodes.node("1"), SampleNodes.node("2")], of: ["a", "b"])
        let told = roster.change()
        let change = try #require(told)
        #expect(Self.names(change.members) == ["a", "b"] && Self.names(change.joined) == ["a", "b"])
        #expect(change.left.isEmpty && change.changed.isEmpty)
    }

    @Test("After a burst of notifications a roster reads only new and changed members, and reports one change")
    func burst() throws {
        var roster = Self.told()
        for path in ["/g/b", "/g", "/g/a"] { roster.changed(path) }
        #expect(roster.needsListing)
        roster.listed(["b", "c"])
        #expect(roster.unread == ["b", "c"])
        roster.read([SampleNodes.node("two", version: 1), SampleNodes.node("3", czxid: 9)], of: ["b", "c"])
        let told = roster.change()
        let change = try #require(told)
        #expect(Self.names(change.members) == ["b", "c"] && Self.names(change.joined) == ["c"])
        #expect(Self.names(change.left) == ["a"] && change.changed.map(\.text) == ["two"])
    }

    @Test("A member that leaves and rejoins between two reads is reported as both left and joined")
    func anew() throws {
        var roster = Self.told()
        roster.changed("/g/a")
        #expect(!roster.needsListing && roster.unread == ["a"])
        roster.read([SampleNodes.node("1", czxid: 8)], of: ["a"])
        let told = roster.change()
        let change = try #require(told)
        #expect(Self.names(change.joined) == ["a"] && Self.names(change.left) == ["a"])
        #expect(change.members.first?.incarnation == Zxid(rawValue: 8))
    }

    @Test("A roster reports no change for a heartbeat")
    func beat() {
        var roster = Self.told()
        roster.changed("/g/a")
        roster.read([SampleNodes.node("1", version: 5)], of: ["a"])
        let change = roster.change()
        #expect(change == nil)
    }

    @Test("A member that leaves between the listing and the read is omitted and not read again")
    func goneInBetween() {
        var roster = Roster(of: "/g")
        roster.listed(["a", "b"])
        roster.read([nil, SampleNodes.node("2")], of: ["a", "b"])
        #expect(roster.unread.isEmpty)
        let change = roster.change()
        #expect(change.map { Self.names($0.members) } == ["b"])
    }

    @Test("After losing its watches a roster reads all members again, and reports nothing if none has changed")
    func forgotten() {
        var roster = Self.told()
        roster.forget()
        #expect(roster.needsListing)
        roster.listed(["a", "b"])
        #expect(roster.unread == ["a", "b"])
        roster.read([SampleNodes.node("1"), SampleNodes.node("2")], of: ["a", "b"])
        let change = roster.change()
        #expect(change == nil)
    }
}
