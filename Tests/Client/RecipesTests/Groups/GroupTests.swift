import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Groups", .virtual)
struct GroupTests {
    /// Follows until the members have these names and returns the last change.
    @discardableResult
    static func follow(
        _ changes: inout some AsyncIteratorProtocol<Group.Change, ZooKeeperError>, until names: [String]
    ) async throws -> Group.Change {
        while true {
            let change = try #require(try await changes.next(isolation: #isolation))
            if change.members.map(\.name) == names { return change }
        }
    }

    /// Starts to join as `a` and returns when it waits for another node to go.
    static func joinBehindAnother(_ group: Group) async throws -> Task<Group.Membership, any Error> {
        let waits = OneShot<Void>()
        let joining = startTask {
            try await ClientStep.$observer.withValue({ if $0.hasPrefix("answer exists") { waits.fire(()) } }) {
                try await group.join(as: "a")
            }
        }
        try await waits.wait()
        return joining
    }

    @Test(
        "A group's subscriber sees members join, update and leave, each time with the full member list", .alsoOnSockets)
    func life() async throws {
        try await Live.run { live in
            let group = Group(try await live.connect(), at: live.path + "/deep/g")
            var changes = group.changes.makeAsyncIterator()
            #expect(try #require(try await changes.next()).members.isEmpty)
            let other = Group(try await live.connect(), at: live.path + "/deep/g")
            let a = try await other.join(as: "a", payload: Array("one".utf8))
            let joined = try await Self.follow(&changes, until: ["a"])
            #expect(joined.joined.map(\.text) == ["one"] && joined.left.isEmpty)
            #expect(joined.members[0].session == a.session && joined.members[0].identity == "a")
            try await a.update(Array("two".utf8))
            let changed = try #require(try await changes.next())
            #expect(changed.changed.map(\.text) == ["two"] && changed.joined.isEmpty && changed.left.isEmpty)
            let b = try await group.join(as: "b")
            try await Self.follow(&changes, until: ["a", "b"])
            #expect(try await other.members().map(\.name) == ["a", "b"])
            await a.leave()
            let left = try await Self.follow(&changes, until: ["b"])
            #expect(left.left.map(\.name) == ["a"])
            #expect(!a.isMember && a.loss == nil)
            await #expect(throws: ZooKeeperError(.holdLost, path: a.path)) { try await a.update([]) }
            await b.leave()
            try await Self.follow(&changes, until: [])
        }
    }

    @Test("A group's subscriber sees all of 100 members that joined concurrently, and sees them leave")
    func many() async throws {
        try await Live.run { live in
            let group = Group(try await live.connect(), at: live.path)
            let names = (100..<200).map { "m\($0)" }
            let joined = try await withThrowingTaskGroup(of: Group.Membership.self, returning: [Group.Membership].self)
            { tasks in
                for name in names { tasks.addTask { try await group.join(as: name) } }
                var all: [Group.Membership] = []
                for try await one in tasks { all.append(one) }
                return all
            }
            let watching = Group(try await live.connect(), at: live.path)
            var changes = watching.changes.makeAsyncIterator()
            #expect(try #require(try await changes.next()).joined.map(\.name) == names)
            for one in joined { await one.leave() }
            try await Self.follow(&changes, until: [])
        }
    }

    @Test("Joining under a name that is taken fails at once, times out, or waits until the other member leaves")
    func taken() async throws {
        try await Live.run { live in
            let group = Group(try await live.connect(), at: live.path)
            let first = try await group.join(as: "a")
            let rival = Group(try await live.connect(), at: live.path)
            await #expect(throws: ZooKeeperError(.nodeExists, path: live.path + "/a")) {
                try await rival.join(as: "a", timeout: .zero)
            }
            await #expect(throws: ZooKeeperError(.deadlineExceeded, path: live.path + "/a")) {
                try await rival.join(as: "a", timeout: .milliseconds(20))
            }
            await #expect(throws: ZooKeeperError(.nodeExists, path: live.path + "/a")) {
                try await group.join(as: "a")
            }
            let second = try await Self.joinBehindAnother(rival)
            await first.leave()
            let membership = try await second.value
            #expect(try await group.members().map(\.session) == [membership.session])
            await membership.leave()
        }
    }

    @Test("A join waits for a leftover node of its own session to be deleted instead of adopting it")
    func ownLeftover() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let group = Group(client, at: live.path)
            _ = try await client.ensurePath(live.path)
            try await client.create(live.path + "/a", [], mode: .ephemeral)
            await #expect(throws: ZooKeeperError(.nodeExists, path: live.path + "/a")) {
                try await group.join(as: "a", timeout: .zero)
            }
            let joining = try await Self.joinBehindAnother(group)
            try await client.delete(live.path + "/a")
            let member = try await joining.value
            #expect(try await group.members().map(\.incarnation) == [member.incarnation])
            await member.leave()
        }
    }

    @Test("After their watches are removed, a subscriber still sees joins and a member still restores its node")
    func removedWatches() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let group = Group(client, at: live.path)
            let member = try await group.join(as: "a")
            var changes = group.changes.makeAsyncIterator()
            try await Self.follow(&changes, until: ["a"])
            try await client.removeWatches(at: live.path, kind: .children)
            let other = try await live.connect()
            let second = try await Group(other, at: live.path).join(as: "b")
            try await Self.follow(&changes, until: ["a", "b"])
            await second.leave()
            let first = member.incarnation
            // The member may not have armed its watch yet.
            try await until { (try? await client.removeWatches(at: member.path, kind: .children)) != nil }
            try await other.delete(member.path)
            while try await other.exists(member.path)?.czxid ?? first == first {}
            #expect(member.isMember)
            await member.leave()
        }
    }

    @Test("A member whose node is deleted recreates it with the newest payload")
    func removed() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let group = Group(client, at: live.path)
            let member = try await group.join(as: "a", payload: [1])
            try await member.update([2])
            let watching = try await live.connect()
            var changes = Group(watching, at: live.path).changes.makeAsyncIterator()
            let first = try await Self.follow(&changes, until: ["a"]).members[0]
            try await watching.delete(live.path + "/a")
            var last = first
            while last.incarnation == first.incarnation {
                last = try #require(try await changes.next()).members.first ?? first
            }
            #expect(last.payload == [2] && last.session == client.sessionID && member.isMember)
            await member.leave()
            try await Self.follow(&changes, until: [])
        }
    }

    @Test("When the session expires, withMembership cancels its body and throws holdLost")
    func lost() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let group = Group(client, at: live.path)
            let work = startTask {
                try await group.withMembership(as: "a") { _ in
                    async let poked: Void = Live.poke(client)
                    try await Live.expire(client)
                    await poked
                    try await OneShot<Void>().wait()
                }
            }
            await #expect(throws: ZooKeeperError(.holdLost, path: live.path + "/a")) { try await work.value }
            // A new session is a new client, and joins anew.
            let again = Group(try await live.connect(), at: live.path)
            let result = try await again.withMembership(as: "a", timeout: .seconds(60)) {
                try await again.members().map(\.name) + [$0.name]
            }
            #expect(result == ["a", "a"])
            #expect(try await again.members().isEmpty)
        }
    }

    @Test("Heartbeats increase a member's version and are not reported to subscribers as changes")
    func beats() async throws {
        try await Live.run { live in
            let group = Group(try await live.connect(), at: live.path)
            let watching = Group(try await live.connect(), at: live.path)
            var changes = watching.changes.makeAsyncIterator()
            try await group.withMembership(as: "a", payload: [3], beatingEvery: .milliseconds(5)) { member in
                let version = try await Self.follow(&changes, until: ["a"]).members[0].version
                try await until { try await watching.members().first?.version ?? 0 >= version + 3 }
                try await member.beat()
                // A second member causes the next change, which would also contain any reported heartbeat.
                let other = try await group.join(as: "b")
                let seen = try #require(try await changes.next(isolation: #isolation))
                #expect(seen.joined.map(\.name) == ["b"] && seen.changed.isEmpty)
                await other.leave()
            }
            #expect(try await watching.members().isEmpty)
        }
    }

    @Test("Members of a party get kazoo's node names, may share an identity, and cannot have a payload")
    func party() async throws {
        try await Live.run { live in
            let group = Group(try await live.connect(), at: live.path, naming: .party)
            let one = try await group.join(as: "twin")
            let two = try await group.join(as: "twin")
            let members = try await group.members()
            #expect(members.map(\.identity) == ["twin", "twin"])
            #expect(members.allSatisfy { $0.name.count == 32 + 9 && $0.name.hasSuffix("__party__") })
            await #expect(throws: ZooKeeperError(.badArguments, path: live.path)) {
                try await group.join(as: "x", payload: [1])
            }
            await one.leave()
            await two.leave()
        }
    }
}
