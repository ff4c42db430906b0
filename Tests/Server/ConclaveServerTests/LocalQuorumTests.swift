import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Foundation
import Synchronization
import TestFixtures
import TestLanes
import Testing

@testable import ConclaveServer

@Suite("Local quorum", .live)
struct LocalQuorumTests {
    // MARK: Starting and stopping

    @Test("A local quorum serves on every server once it has started, and removes its files when it stops")
    func startAndStop() async throws {
        let quorum = try await LocalQuorum.start { $0.tolerateFreezes() }
        #expect(quorum.servers == [1, 2, 3] && quorum.running == [1, 2, 3])
        #expect(quorum.connectString.split(separator: ",").count == 3)
        let leader = try #require(quorum.leader)
        #expect(try await quorum.untilLeader() == leader)
        for id in quorum.servers { #expect(try quorum.isServing(id)) }
        for id in quorum.servers {
            try await withZooKeeperClient(connectedTo: try quorum.connectString(of: id)) { client in
                _ = try await client.create("/from-\(id)")
                try await client.sync("/")
                #expect(try await client.children(of: "/").names.count == Int(id.rawValue) + 1)
            }
        }
        let directory = try quorum.member(1).directory
        #expect(FileManager.default.fileExists(atPath: directory))
        await quorum.stop()
        #expect(quorum.running == [] && quorum.leader == nil)
        #expect(!FileManager.default.fileExists(atPath: directory))
        await quorum.stop()
    }

    /// One flag decides whether a server flushes its files and whether its first epoch is 1.
    @Test("Data or logs that are configured to lie elsewhere are not treated as temporary", arguments: [true, false])
    func lastingDirectory(isOnlyLogs: Bool) async throws {
        let lasting = try TemporaryDirectory(prefix: "lasting")
        defer { lasting.remove() }
        let quorum = try await LocalQuorum.start(servers: 1) {
            $0.tolerateFreezes()
            if isOnlyLogs { $0.separateLogDirectory = lasting.path } else { $0.dataDirectory = lasting.path }
        }
        let stat = try? await withZooKeeperClient(connectedTo: quorum.connectString) { client in
            try await client.exists(client.create("/a").path)
        }
        await quorum.stop()
        #expect(try #require(stat).czxid.epoch > 1)
    }

    @Test("A local quorum of one server elects that server, and keeps its data across a restart")
    func alone() async throws {
        try await withQuorum(servers: 1) { quorum in
            #expect(quorum.leader == 1)
            try await withZooKeeperClient(connectedTo: quorum.connectString) { client in
                _ = try await client.create("/a")
                try await quorum.kill(1)
                try await quorum.restart(1)
                // The client may not have noticed yet that its connection is gone.
                try await client.syncSurely()
                #expect(try await client.exists("/a") != nil)
            }
        }
    }

    @Test("A local quorum keeps a given data directory, and the next quorum continues with its data")
    func givenDirectory() async throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try await withQuorum(servers: 2, dataDirectory: directory) { quorum in
            try await withZooKeeperClient(connectedTo: quorum.connectString) { _ = try await $0.create("/kept") }
        }
        #expect(FileManager.default.fileExists(atPath: directory + "/2/version-2"))
        try await withQuorum(servers: 2, dataDirectory: directory) { quorum in
            try await withZooKeeperClient(connectedTo: quorum.connectString) { client in
                let kept = try await client.exists("/kept")
                #expect(kept != nil)
            }
        }
    }

    @Test("A local quorum fails to start on files that cannot heal, and the error suggests accept-loss")
    func cannotHeal() async throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try await withQuorum(servers: 2, dataDirectory: directory) { _ in }
        try FileManager.default.removeItem(atPath: directory + "/2/version-2/currentEpoch")
        let error = await #expect(throws: ZooKeeperError.self) {
            try await LocalQuorum.start(servers: 2, dataDirectory: directory) { $0.ensemble?.initLimitTicks = 10 }
        }
        let advice = "accept-loss " + (directory + "/2").shellWord
        #expect(error?.code == .storageFailure && error?.description.contains(advice) == true)
    }

    @Test("A local quorum refuses invalid sizes, unknown server ids and unknown sessions")
    func refusals() async throws {
        for (servers, observers) in [(0, 0), (1, -1), (LocalQuorum.maximumServers, 1)] {
            let error = await #expect(throws: ZooKeeperError.self) {
                try await LocalQuorum.start(servers: servers, observers: observers)
            }
            #expect(error?.code == .badArguments)
        }
        try await withQuorum(servers: 1) { quorum in
            let unknown = ZooKeeperError(.badArguments)
            await #expect(throws: unknown) { try await quorum.kill(2) }
            await #expect(throws: unknown) { try await quorum.restart(2) }
            await #expect(throws: unknown) { try await quorum.pause(0) }
            #expect(throws: unknown) { try quorum.resume(4) }
            await #expect(throws: unknown) { try await quorum.untilNotServing(3) }
            await #expect(throws: unknown) { try await quorum.partition([1, 9]) }
            #expect(throws: unknown) { _ = try quorum.connectString(of: 2) }
            await #expect(throws: unknown) { try await quorum.restart(1) }
            await #expect(throws: ZooKeeperError(.sessionExpired)) { try await quorum.expire(SessionID(rawValue: 5)) }
        }
    }

    @Test("Waiting for a local quorum's leader throws a cancellation error when the task is cancelled")
    func cancelled() async throws {
        try await withQuorum(servers: 2) { quorum in
            try await quorum.kill(1)
            let waiting = Task { try await quorum.untilLeader(otherThan: 2) }
            waiting.cancel()
            await #expect(throws: ZooKeeperError(.cancelled)) { try await waiting.value }
        }
    }

    @Test("Each member puts its server id into the top byte of its session ids, which keeps them unique")
    func sessionIDs() async throws {
        try await withQuorum { quorum in
            for id in quorum.servers {
                try await withZooKeeperClient(connectedTo: try quorum.connectString(of: id)) { client in
                    #expect(client.sessionID.rawValue >> 56 == id.rawValue)
                }
            }
        }
    }

    // MARK: Losing servers

    @Test("When the leader is killed, a client keeps its session and no acknowledged write is lost")
    func killedLeader() async throws {
        try await withQuorum { quorum in
            let leader = try await quorum.untilLeader()
            let client = try await ZooKeeperClient.connect(to: quorum.connectString)
            let (session, owner) = (client.sessionID, "/owned")
            _ = try await client.create(owner, mode: .ephemeral)
            let journal = Journal()
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await journal.write(with: client) }
                try await journal.waitForAcknowledgements(20)
                try await quorum.kill(leader)
                let next = try await quorum.untilLeader()
                #expect(next != leader && quorum.running.count == 2)
                try await journal.waitForAcknowledgements(journal.count + 20)
                journal.finish()
                try await group.waitForAll()
            }
            #expect(client.sessionID == session && client.state.isOver == false)
            #expect(try await client.exists(owner)?.ephemeralOwner == session)
            try await journal.check(with: client)
            try await quorum.restart(leader)
            try await quorum.untilServing()
            try await expectEqualTrees(quorum)
            await client.close()
        }
    }

    @Test("When all servers are killed under load and restarted, sessions and acknowledged writes survive")
    func pulledPlug() async throws {
        try await withQuorum { quorum in
            let client = try await ZooKeeperClient.connect(to: quorum.connectString)
            let session = client.sessionID
            let journal = Journal()
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<4 { group.addTask { try await journal.write(with: client) } }
                try await journal.waitForAcknowledgements(100)
                await quorum.killAll()
                #expect(quorum.running == [] && quorum.leader == nil)
                try await quorum.restartAll()
                try await quorum.untilServing()
                try await journal.waitForAcknowledgements(journal.count + 20)
                journal.finish()
                try await group.waitForAll()
            }
            #expect(client.sessionID == session)
            try await journal.check(with: client)
            try await expectEqualTrees(quorum)
            await client.close()
        }
    }

    @Test("A paused leader is replaced without losing acknowledged writes, and rejoins when it resumes")
    func pausedLeader() async throws {
        try await withQuorum { quorum in
            let leader = try await quorum.untilLeader()
            // Not to the one that will not answer: noticing that would take two thirds of the session's time-out.
            let others = try quorum.servers.filter { $0 != leader }.map { try quorum.connectString(of: $0) }
            let client = try await ZooKeeperClient.connect(to: others.joined(separator: ","))
            let journal = Journal()
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await journal.write(with: client) }
                try await journal.waitForAcknowledgements(10)
                try await quorum.pause(leader)
                let next = try await quorum.untilLeader(otherThan: leader)
                try await journal.waitForAcknowledgements(journal.count + 10)
                try quorum.resume(leader)
                _ = try await quorum.shared.until { state in
                    state.members.contains { $0.id == leader && $0.leads } ? nil : true
                }
                try await quorum.untilServing()
                #expect(next != leader && quorum.running.count == 3)
                journal.finish()
                try await group.waitForAll()
            }
            try await journal.check(with: client)
            try await expectEqualTrees(quorum)
            await client.close()
        }
    }

    @Test("A paused server of a local quorum can be killed, restarted and stopped")
    func pausedAndEnded() async throws {
        try await withQuorum { quorum in
            try await quorum.pause(1)
            try await quorum.pause(1)
            try await quorum.kill(1)
            #expect(quorum.running == [2, 3])
            try await quorum.restart(1)
            try await quorum.untilServing()
            try await quorum.pause(2)
        }
    }

    // MARK: Partitions

    @Test("A partitioned leader acknowledges no writes, and all trees are equal after the partition heals")
    func cutOffLeader() async throws {
        try await withQuorum { quorum in
            let leader = try await quorum.untilLeader()
            let client = try await ZooKeeperClient.connect(to: quorum.connectString)
            // Its only server serves nobody for a while. On a busy machine that may be longer than any session lives.
            let lonely = try await ZooKeeperClient.connect(to: try quorum.connectString(of: leader))
            _ = try await client.create("/a", Array("before".utf8))
            try await quorum.partition([leader])
            // This write fails with the connection, or is made without one and waits for a server.
            let writes = Task { _ = try await lonely.setData(at: "/a", to: Array("lonely".utf8)) }
            let next = try await quorum.untilLeader(otherThan: leader)
            try await quorum.untilNotServing(leader)
            writes.cancel()
            await #expect(throws: ZooKeeperError.self) { try await writes.value }
            #expect(next != leader)
            try await client.setDataSurely("/a", "after")
            await quorum.heal()
            try await quorum.untilServing()
            try await expectEqualTrees(quorum)
            try await withZooKeeperClient(connectedTo: try quorum.connectString(of: leader)) { client in
                try await client.sync("/a")
                #expect(try await client.data(at: "/a").bytes == Array("after".utf8))
            }
            await lonely.close()
            await client.close()
        }
    }

    @Test("No server serves while all three are isolated, and service resumes when two of them reconnect")
    func shattered() async throws {
        try await withQuorum { quorum in
            let client = try await ZooKeeperClient.connect(to: quorum.connectString)
            _ = try await client.create("/a")
            try await quorum.partition([1])
            try await quorum.partition([2], from: [3])
            for id in quorum.servers { try await quorum.untilNotServing(id) }
            #expect(quorum.leader == nil)
            await quorum.heal()
            try await quorum.partition([1], from: [2, 3])
            // Between healing and parting it may have been elected.
            _ = try await quorum.untilLeader(otherThan: 1)
            try await quorum.untilNotServing(1)
            try await client.setDataSurely("/a", "pair")
            #expect(try quorum.isServing(1) == false)
            await quorum.heal()
            try await quorum.untilServing()
            try await expectEqualTrees(quorum)
            await client.close()
        }
    }

    @Test("A server that has missed more writes than the leader keeps in memory catches up to the same tree")
    func longAway() async throws {
        try await withQuorum { quorum in
            let leader = try await quorum.untilLeader()
            let client = try await ZooKeeperClient.connect(to: try quorum.connectString(of: leader))
            let away = try #require(quorum.servers.first { $0 != leader })
            try await quorum.kill(away)
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 0..<700 { group.addTask { _ = try await client.create("/n\(number)") } }
                try await group.waitForAll()
            }
            try await quorum.restart(away)
            try await quorum.untilServing()
            try await expectEqualTrees(quorum)
            await client.close()
        }
    }

    // MARK: Observers

    @Test("An observer replicates and forwards writes, but does not count towards the quorum")
    func observer() async throws {
        try await withQuorum(servers: 3, observers: 1) { quorum in
            #expect(quorum.servers == [1, 2, 3, 4] && quorum.leader != 4)
            let client = try await ZooKeeperClient.connect(to: try quorum.connectString(of: 4))
            _ = try await client.create("/a")
            try await expectEqualTrees(quorum)
            let followers = [ServerID](quorum.servers.filter { $0 != quorum.leader && $0 != 4 })
            for id in followers { try await quorum.kill(id) }
            // One of three votes and an observer are no quorum.
            for id in quorum.servers { try await quorum.untilNotServing(id) }
            try await quorum.restart(followers[0])
            try await quorum.untilServing()
            try await client.setDataSurely("/a", "again")
            try await expectEqualTrees(quorum)
            await client.close()
        }
    }

    // MARK: Clients

    @Test("A session survives cut connections, and expiring it deletes its ephemeral nodes")
    func sessions() async throws {
        try await withQuorum { quorum in
            let client = try await ZooKeeperClient.connect(to: quorum.connectString)
            let onlooker = try await ZooKeeperClient.connect(to: quorum.connectString)
            _ = try await client.create("/owned", mode: .ephemeral)
            for id in quorum.servers { try await quorum.cutClients(of: id) }
            try await quorum.cutClients()
            try await client.setDataSurely("/owned", "still")
            // Its server may be behind the one that answered the write.
            try await onlooker.sync("/")
            let (stat, change) = try await onlooker.watchExists("/owned")
            #expect(stat != nil)
            try await quorum.expire(client.sessionID)
            #expect(try await change.fired().kind == .deleted)
            for await state in client.states where state.isOver { break }
            #expect(client.state == .expired)
            await onlooker.close()
        }
    }
}

// MARK: - Helpers

/// All servers that run hold the same, once each of them has everything that was committed.
private func expectEqualTrees(_ quorum: LocalQuorum) async throws {
    for id in quorum.running {
        let client = try await ZooKeeperClient.connect(to: try quorum.connectString(of: id))
        try await client.syncSurely()
        await client.close()
    }
    var digests: [ServerID: Int64] = [:]
    for id in quorum.running { digests[id] = try await quorum.fingerprint(of: id)?.digest }
    #expect(digests.count == quorum.running.count && Set(digests.values).count == 1, "\(digests)")
}

extension ZooKeeperClient {
    /// Writes until an answer comes.
    fileprivate func syncSurely() async throws {
        while true {
            do throws(ZooKeeperError) {
                return try await sync("/")
            } catch {
                // A machine so busy that nothing was heard in time.
                guard error.code == .connectionLoss else { throw error }
            }
        }
    }

    fileprivate func setDataSurely(_ path: String, _ text: String) async throws {
        while true {
            do throws(ZooKeeperError) {
                _ = try await setData(at: path, to: Array(text.utf8))
                return
            } catch {
                guard error.isOutcomeUnknown else { throw error }
            }
        }
    }
}

/// Writes one node after the other and remembers which were acknowledged.
private final class Journal: Sendable {
    private struct State {
        var acknowledged: [String] = []
        var next = 0
        var isFinished = false
        /// Why a writer has given up.
        var failure: ZooKeeperError?
    }

    private let state = Mutex(State())

    var count: Int { state.withLock { $0.acknowledged.count } }

    func finish() { state.withLock { $0.isFinished = true } }

    /// Writes until it is finished; what has an unknown outcome is not counted.
    func write(with client: ZooKeeperClient) async throws {
        while true {
            let number = state.withLock { state -> Int? in
                defer { state.next += 1 }
                return state.isFinished ? nil : state.next
            }
            guard let number else { return }
            let path = "/journal-\(number)"
            do throws(ZooKeeperError) {
                _ = try await client.create(path)
                state.withLock { $0.acknowledged.append(path) }
            } catch {
                guard !error.isOutcomeUnknown else { continue }
                state.withLock { $0.failure = error }
                throw error
            }
        }
    }

    /// Waits until so many writes have been acknowledged. Throws the error with which a writer has given up.
    func waitForAcknowledgements(_ count: Int) async throws {
        try await until {
            if let failure = state.withLock(\.failure) { throw failure }
            return self.count >= count
        }
    }

    /// Everything that was acknowledged is there.
    func check(with client: ZooKeeperClient) async throws {
        try await client.sync("/")
        let present = Set(try await client.children(of: "/").names.map { "/" + $0 })
        let lost = state.withLock { $0.acknowledged }.filter { !present.contains($0) }
        #expect(lost.isEmpty, "\(lost)")
    }
}
