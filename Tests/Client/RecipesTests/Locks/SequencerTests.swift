import ConclaveClient
import ConclaveCore
import Foundation
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Sequencers", .virtual)
struct SequencerTests {
    @Test(
        "A sequencer passed as text is valid during its hold and never afterwards, even if the lock is taken again",
        arguments: AnyRecipe.Kind.allCases.filter { $0 != .election && $0 != .simpleElection })
    func sequencer(_ kind: AnyRecipe.Kind) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let acquired = try await AnyRecipe(kind, client, at: live.path).acquire()
            let grant = try #require(acquired as? LockGrant)
            let text = grant.sequencer.description
            let sequencer = try #require(Sequencer(text))
            #expect(sequencer == grant.sequencer)
            #expect(try JSONDecoder().decode(Sequencer.self, from: JSONEncoder().encode(sequencer)) == sequencer)
            #expect(sequencer.token == grant.token && sequencer.mode == grant.mode && sequencer.node == grant.path)
            let other = try await live.connect()
            #expect(try await sequencer.isValid(using: other))
            let register = live.path + "/register"
            try await other.create(register, [0])
            try await other.transaction(sequencer.checks(using: other) + [.setData(register, [1])])
            await grant.release()
            #expect(try await !sequencer.isValid(using: other))
            // The next hold has the same node where one name serves all; it does not bring the old one back to life.
            let next = try await AnyRecipe(kind, other, at: live.path).acquire()
            #expect(try await !sequencer.isValid(using: other))
            _ = await #expect(throws: ZooKeeperError.self) {
                try await other.transaction(sequencer.checks(using: other) + [.setData(register, [2])])
            }
            #expect(try await other.data(at: register).bytes == [1])
            await next.release()
        }
    }

    @Test("A sequencer's path is independent of the client's chroot, and malformed sequencer text is rejected")
    func sequencerText() async throws {
        try await Live.run { live in
            let root = try await live.connect()
            try await root.ensurePath(live.path + "/inner")
            let inner = try await live.connect(to: LiveServer.servers + live.path)
            let grant = try await DistributedLock(inner, at: "/lock").acquire()
            #expect(grant.sequencer.path == live.path + "/lock")
            #expect(try await grant.sequencer.isValid(using: inner))
            #expect(try await grant.sequencer.isValid(using: root))
            let outside = try await live.connect(to: LiveServer.servers + live.path + "/inner")
            _ = await #expect(throws: ZooKeeperError.self) { try await grant.sequencer.isValid(using: outside) }
            #expect(throws: ZooKeeperError.self) { try grant.sequencer.checks(using: outside) }
            await grant.release()
        }
        #expect(Sequencer("exclusive 7 - /a b/c")?.node == "/a b/c")
        #expect(Sequencer("shared 7 3 /a")?.description == "shared 7 3 /a")
        for text in ["", "exclusive 7 -", "mine 7 - /a", "shared x - /a", "shared 7 x /a", "shared 7 - a"] {
            #expect(Sequencer(text) == nil, "\(text)")
        }
    }
}
