import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Heartbeat monitors", .virtual)
struct HeartbeatMonitorTests {
    /// The next report in which this member's condition has changed.
    static func next(
        _ reports: inout some AsyncIteratorProtocol<HeartbeatMonitor.Report, ZooKeeperError>, about name: String
    ) async throws -> HeartbeatMonitor.Health {
        while true {
            let report = try #require(try await reports.next(isolation: #isolation))
            if let health = report.changed.first(where: { $0.name == name }) { return health }
        }
    }

    @Test("A heartbeat monitor reports a member as suspect when silent, alive after a beat and dead after it leaves")
    func life() async throws {
        try await Live.run { live in
            let group = Group(try await live.connect(), at: live.path)
            let silent = try await group.join(as: "silent")
            let monitor = HeartbeatMonitor(
                try await live.connect(), at: live.path, suspectAfter: .milliseconds(300),
                lookingEvery: .milliseconds(5))
            var reports = monitor.reports.makeAsyncIterator()
            #expect(try await Self.next(&reports, about: "silent").condition == .alive)
            let suspect = try await Self.next(&reports, about: "silent")
            #expect(suspect.condition == .suspect && suspect.silence >= .milliseconds(300))
            try await silent.beat()
            let alive = try await Self.next(&reports, about: "silent")
            #expect(alive.condition == .alive && alive.member.version == 1)
            await silent.leave()
            while try await Self.next(&reports, about: "silent").condition != .dead(.gone) {}
        }
    }

    @Test("A heartbeat monitor without timeouts reports a member as dead when its session expires", .alsoOnSockets)
    func expired() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let member = try await Group(client, at: live.path).join(as: "a")
            var reports = HeartbeatMonitor(try await live.connect(), at: live.path).reports.makeAsyncIterator()
            #expect(try #require(try await reports.next()).alive.map(\.name) == ["a"])
            try await Live.expire(client)
            #expect(try await Self.next(&reports, about: "a").condition == .dead(.gone))
            await Live.poke(client)
            #expect(try await member.lost() == .sessionOver)
        }
    }

    @Test("A heartbeat monitor reports a member's departure after its own connection was dropped")
    func lostConnection() async throws {
        try await Live.run { live in
            let (client, relay) = try await LostConnectionTests.relayed(live)
            defer { relay.stop() }
            let member = try await Group(try await live.connect(), at: live.path).join(as: "a")
            var reports = HeartbeatMonitor(client, at: live.path).reports.makeAsyncIterator()
            #expect(try await Self.next(&reports, about: "a").condition == .alive)
            relay.drop()
            await member.leave()
            #expect(try await Self.next(&reports, about: "a").condition == .dead(.gone))
        }
    }
}
