import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("The history of a configuration", .virtual)
struct ConfigurationHistoryTests {
    struct Limits: Codable, ConfigurationValue, Equatable {
        var rate: Int
    }

    @Test("A configuration keeps its last revisions, and a rollback publishes an old value as a new revision")
    func history() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let path = live.path + "/a/limits"
            let limits = SharedConfiguration<Limits>(client, at: path, options: .init(historyLimit: 3))
            #expect(try await limits.history().isEmpty)
            var last: SharedConfiguration<Limits>.Revision?
            for rate in 0..<5 { last = try await limits.publish(Limits(rate: rate)) }
            #expect(last?.version == 4)
            let kept = try await limits.history()
            #expect(kept.map(\.version) == [4, 3, 2])
            #expect(kept.map(\.value.rate) == [4, 3, 2])
            #expect(kept.first == last)
            #expect(try await limits.current() == last)
            let back = try await limits.rollBack(to: 2)
            #expect(back.version == 5 && back.value.rate == 2)
            #expect(try await limits.history(limit: 1) == [back])
            await #expect(throws: ZooKeeperError(.noNode, path: path + "/history/0000000000")) {
                try await limits.rollBack(to: 0)
            }
            await #expect(throws: ZooKeeperError(.badVersion, path: path)) {
                try await limits.rollBack(to: 4, expecting: .version(4))
            }
        }
    }

    @Test("A history can be added to an existing configuration, and conditional publishes are still checked")
    func later() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let limits = SharedConfiguration<Limits>(client, at: live.path, options: .init(historyLimit: 3))
            await #expect(throws: ZooKeeperError(.noNode, path: live.path)) {
                try await limits.publish(Limits(rate: 0), expecting: .version(0))
            }
            try await SharedConfiguration<Limits>(client, at: live.path).publish(Limits(rate: 1))
            await #expect(throws: ZooKeeperError(.nodeExists, path: live.path)) {
                try await limits.publish(Limits(rate: 2), expecting: .nothing)
            }
            let new = try await limits.publish(Limits(rate: 2), expecting: .version(0))
            let kept = try await limits.history()
            #expect(kept.first == new && kept.map(\.value.rate) == [2, 1])
        }
    }

    @Test("A change to a value that was copied with its history can be undone", arguments: [Int32(0), 9])
    func copied(firstEntry: Int32) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await client.ensurePath(live.path)
            let path = live.path + "/copy"
            try await client.create(path, [12])
            try await client.create(path + "/history", Array("limit=3".utf8))
            for number in Int32(0)..<3 {
                try await client.create(RevisionWrite.entry(firstEntry + number, of: path), [10 + UInt8(number)])
            }
            let copy = SharedConfiguration<[UInt8]>(client, at: path, options: .init(historyLimit: 3))
            for byte in UInt8(1)...2 { try await copy.publish([byte]) }
            #expect(try await copy.history().map(\.value) == [[2], [1], [12]])
        }
    }

    @Test("A value that is too large to be sent beside its successor is recorded, and can be restored")
    func large() async throws {
        try await Live.run { live in
            let (client, large) = (try await live.connect(), [UInt8](repeating: 1, count: 900_000))
            let plain = SharedConfiguration<[UInt8]>(client, at: live.path)
            try await plain.publish(large)
            try await SharedConfiguration<[UInt8]>(client, at: live.path, options: .init(historyLimit: 2))
                .publish(Array(repeating: 2, count: 400_000))
            #expect(try await plain.rollBack(to: 0).value == large)
        }
    }

    @Test("Concurrent publishers leave no gap in the history")
    func concurrent() async throws {
        try await Live.run { live in
            let clients = [try await live.connect(), try await live.connect()]
            try await withThrowingTaskGroup { group in
                for number in 0..<6 {
                    let limits = SharedConfiguration<Limits>(
                        clients[number % 2], at: live.path, options: .init(historyLimit: 100))
                    group.addTask {
                        for _ in 0..<3 { try await limits.update { Limits(rate: ($0?.rate ?? 0) + 1) } }
                        try await limits.publish(Limits(rate: -1))
                        try await limits.update { Limits(rate: ($0?.rate ?? 0) + 1) }
                    }
                }
                try await group.waitForAll()
            }
            let limits = SharedConfiguration<Limits>(clients[0], at: live.path, options: .init(historyLimit: 100))
            let history = try await limits.history()
            #expect(history.map(\.version) == (0..<30).reversed())
            #expect(history.first == (try await limits.current()))
        }
    }

    @Test("A configuration and its history stay consistent when the connection fails at any step of a publish")
    func lostConnections() async throws {
        try await Live.run { live in
            let (client, relay) = try await LostConnectionTests.relayed(live)
            defer { relay.stop() }
            let observer = SharedConfiguration<Limits>(
                try await live.connect(), at: live.path, options: .init(historyLimit: 1_000))
            let limits = SharedConfiguration<Limits>(client, at: live.path, options: .init(historyLimit: 1_000))
            var published = 0
            for fault in LostConnectionTests.Fault.allCases {
                for step in 1... {
                    let trigger = StepTrigger(at: step) {
                        fault == .droppedConnection ? relay.drop() : relay.loseNextAnswer()
                    }
                    let rate = published + 1
                    do {
                        let revision = try await trigger.observe { try await limits.publish(Limits(rate: rate)) }
                        #expect(revision.value.rate == rate && Int(revision.version) == published)
                        published += 1
                    } catch let error as ZooKeeperError where error.code == .connectionLoss {
                        try await observer.client.sync(live.path)
                        if try await observer.current()?.value.rate == rate { published += 1 }
                    }
                    let history = try await observer.history(limit: 1_000)
                    #expect(history.map(\.version) == (0..<Int32(published)).reversed(), "\(fault) at step \(step)")
                    #expect(try await observer.current() == history.first, "\(fault) at step \(step)")
                    // Requests fail until the next connection; the step count begins with a working one.
                    try await until { (try? await client.sync()) != nil }
                    guard trigger.hasFired else { break }
                }
            }
        }
    }
}
