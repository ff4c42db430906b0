import Foundation
import TestLanes
import Testing

@testable import RecipesEmbedded

@Suite("An embedded ensemble", .live)
struct EmbeddedEnsembleTests {
    private func token(_ client: EnsembleClient?) async throws -> FencingToken {
        try await DistributedLock(try #require(client), at: "/lock").withLock { $0.token }
    }

    /// Waits until a replica has explained why it is not ready, which it does two seconds after its start.
    private func untilWaiting(_ events: Heard<ServerEvent>?) async {
        await events?.until { $0.contains { $0.kind == .looking && $0.level == .warning } }
    }

    @Test("The first start needs all members, and a later start in another order needs a majority")
    func starts() async throws {
        try await Replicas.run { replicas in
            let early = [try await replicas.start(2), try await replicas.start(0)]
            await untilWaiting(replicas.events[0])
            #expect(!early.contains { $0.isLocalMemberReady })
            try await replicas.start(1)
            try await replicas.untilReady()
            let before = try await token(early[0])
            await replicas.stopAll()

            let members = replicas.members
            replicas.members.reverse()
            for index in [0, 1] { try await replicas.start(index, role: .member(members[index])) }
            let plainClient = try await replicas.start(3, role: .client)
            #expect(try await token(plainClient) > before)
        }
    }

    @Test("An ensemble recovers one member's lost data directory, but does not become ready after losing two")
    func lostVolumes() async throws {
        try await Replicas.run { replicas in
            try await replicas.startAll()
            let before = try await token(replicas.clients[0])
            await replicas.stop(0)
            try FileManager.default.removeItem(atPath: replicas.directory(0))
            try await replicas.start(0)
            try await replicas.untilReady()
            #expect(try await token(replicas.clients[0]) > before)

            await replicas.stopAll()
            for index in [0, 1] {
                try FileManager.default.removeItem(atPath: replicas.directory(index))
                try await replicas.start(index)
            }
            await untilWaiting(replicas.events[1])
            #expect(!replicas.clients.values.contains { $0.isLocalMemberReady })
        }
    }

    @Test("Rolling restarts rotate the secret, after which clients and servers with the old secret are refused")
    func rotation() async throws {
        let (old, new) = (Replicas.secret, "the-second-secret-of-the-test")
        let steps: [(secret: String, alternate: String?)] = [(old, new), (new, old), (new, nil)]
        try await Replicas.run { replicas in
            try await replicas.startAll()
            var last = try await token(replicas.clients[0])
            for step in steps {
                for index in 0..<3 {
                    await replicas.stop(index)
                    let client = try await replicas.start(index, secret: step.secret, alternate: step.alternate)
                    try await replicas.untilReady()
                    let next = try await token(client)
                    #expect(next > last)
                    last = next
                }
            }
            await replicas.stop(2)
            let stranger = try await replicas.start(2, secret: old)
            await replicas.events[0]?.until { $0.contains { $0.kind == .authenticationFailed } }
            let error = await #expect(throws: ZooKeeperError.self) { try await stranger.ready() }
            #expect(error?.code == .authenticationFailed)
            #expect(!stranger.isLocalMemberReady)
        }
    }

    @Test("A wrong member list can be corrected before the first quorum, and a listed member cannot become a client")
    func changedList() async throws {
        try await Replicas.run { replicas in
            let members = replicas.members
            replicas.members.removeLast()
            try await replicas.start(0)
            await replicas.stop(0)
            replicas.members = members
            try await replicas.startAll()

            await replicas.stop(0)
            let error = await #expect(throws: ZooKeeperError.self) { try await replicas.start(0, role: .client) }
            #expect(error?.code == .badConfiguration)
        }
    }

    @Test(
        "A member whose storage has failed carries on as a client, and rejoins by itself after the repair",
        arguments: ["version-2", "conclave.servers"])
    func failedStorage(name: String) async throws {
        try await Replicas.run { replicas in
            try await replicas.startAll()
            let before = try await token(replicas.clients[0])
            await replicas.stop(0)
            let file = URL(filePath: replicas.directory(0) + "/" + name)
            let intact = URL(filePath: replicas.directory(0) + "-intact")
            try FileManager.default.moveItem(at: file, to: intact)
            try Data().write(to: file)

            let client = try await replicas.start(0)
            await replicas.events[0]?.until { $0.contains { $0.kind == .failed } }
            #expect(try await token(client) > before)
            #expect(!client.isLocalMemberReady)

            try FileManager.default.removeItem(at: file)
            try FileManager.default.moveItem(at: intact, to: file)
            try await replicas.untilReady()
        }
    }

    @Test("A replica fails to start if its data directory is in use or cannot be created, or its port is in use")
    func failedStart() async throws {
        try await Replicas.run { replicas in
            try await replicas.start(0)
            replicas.configure = { $0.predecessorLimit = .milliseconds(100) }
            try Data().write(to: URL(filePath: replicas.directory(1)))
            let cases: [(directory: Int, member: Int, code: ZooKeeperError.Code)] = [
                (0, 1, .storageFailure), (1, 1, .storageFailure), (2, 0, .badConfiguration),
            ]
            for (directory, member, code) in cases {
                let error = await #expect(throws: ZooKeeperError.self) {
                    try await replicas.start(directory, role: .member(replicas.members[member]))
                }
                #expect(error?.code == code)
            }
        }
    }

    @Test("A standalone replica keeps its data, and refuses a client that does not log in")
    func standalone() async throws {
        try await Replicas.run { replicas in
            replicas.members.removeLast(2)
            let before = try await token(replicas.start(0, role: .standalone))
            await replicas.stop(0)
            #expect(try await token(replicas.start(0, role: .standalone)) > before)
            let error = await #expect(throws: ZooKeeperError.self) {
                try await withZooKeeperClient(connectedTo: replicas.members[0]) { try await $0.children(of: "/") }
            }
            #expect(error?.code == .saslRequired || error?.code == .authenticationFailed)
        }
    }
}
