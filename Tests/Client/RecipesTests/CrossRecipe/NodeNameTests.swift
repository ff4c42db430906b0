import ConclaveClient
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// Two Unicode spellings of one name. Swift's strings compare equal, but they name different nodes.
private let composed = "Jos\u{e9}"
private let decomposed = "Jose\u{301}"

@Suite("Node names are compared as bytes")
struct NodeNameTests {
    @Test("Node names that differ only in Unicode normalization are distinct keys, and sort by their bytes")
    func keys() {
        #expect(composed == decomposed)
        #expect(NodeName(composed) != NodeName(decomposed))
        #expect(Set(names: [composed, decomposed, composed]).count == 2)
        #expect([composed, decomposed].inByteOrder().first?.utf8.count == 6)
        #expect(NodeName(ofNodeAt: "/a/b").text == "b")
    }

    @Test("A node name with a slash is invalid, even if a combining accent follows the slash")
    func slashes() {
        #expect(NodeName("a").isPossible)
        // A slash and a combining accent are one character to Swift.
        for text in ["", "/", "a/b", "a/\u{301}b"] { #expect(!NodeName(text).isPossible) }
        let node = CachedNode(path: "/a/\u{301}b", bytes: [], stat: .fresh)
        #expect(String(node.name).isSameNode(as: "\u{301}b"))
    }

    @Test("Truncating text to a number of bytes never splits a Unicode character")
    func prefixes() {
        #expect("aé".prefix(bytes: 2) == "a")
        #expect("aé".prefix(bytes: 3) == "aé")
        #expect("abc".prefix(bytes: 0).isEmpty)
    }

    @Test("Share plans and group changes distinguish members whose names differ only in Unicode normalization")
    func members() {
        let plan = SharePlan.assign(["a", "b"], to: [composed, decomposed], keeping: [:])
        #expect(Set(names: plan.values) == Set(names: [composed, decomposed]))
        let both = [composed, decomposed].inByteOrder().map {
            GroupMember(name: $0, node: .init(data: [], stat: .fresh))
        }
        let change = Group.Change(from: both, to: [both[1]])
        #expect(change.left.count == 1 && change.joined.isEmpty)
        #expect(change.left.first?.name.isSameNode(as: both[0].name) == true)
    }

    @Test("A configuration draft distinguishes keys that differ only in Unicode normalization")
    func drafts() throws {
        var draft = ConfigurationSet.Draft(content: [NodeName(composed): [1], NodeName(decomposed): [2], "other": [3]])
        draft.values["other"] = nil
        draft.values["new"] = [4]
        try draft.set(decomposed, to: [UInt8(5)])
        #expect(draft.content == [NodeName(composed): [1], NodeName(decomposed): [5], "new": [4]])
        draft.remove(composed)
        #expect(draft.content == [NodeName(decomposed): [5], "new": [4]])
    }
}

@Suite("Node names are compared as bytes, on a server", .virtual)
struct LiveNodeNameTests {
    @Test("Locks whose names differ only in Unicode normalization can be held at the same time")
    func locks() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            for order in [DistributedLock.Order.fair, .firstCome] {
                let path = live.path + "/\(order)/"
                let first = try await DistributedLock(client, at: path + composed, order: order).acquire()
                let second = try await DistributedLock(client, at: path + decomposed, order: order).acquire()
                #expect(first.isHeld && second.isHeld)
                await first.release()
                await second.release()
            }
        }
    }

    @Test("Caches, groups and configuration sets keep both of two names that differ only in Unicode normalization")
    func copies() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let group = Group(client, at: live.path + "/group")
            let members = [try await group.join(as: composed), try await group.join(as: decomposed)]
            #expect(try await group.members().count == 2)
            let cache = ChildrenCache(client, at: live.path + "/group")
            try await cache.ready()
            #expect(cache.count == 2)
            await cache.close()
            for member in members { await member.leave() }

            let set = ConfigurationSet(client, at: live.path + "/set")
            _ = try await set.update { draft in
                try draft.set(composed, to: "one")
                try draft.set(decomposed, to: "two")
            }
            let snapshot = try #require(try await set.current())
            #expect(try snapshot.value(of: composed, as: String.self) == "one")
            #expect(try snapshot.value(of: decomposed, as: String.self) == "two")
        }
    }
}
