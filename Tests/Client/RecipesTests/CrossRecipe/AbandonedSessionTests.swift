import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Recipes
import TestLanes
import Testing
import VirtualTime

/// After an outage, the servers give the sessions that their clients have given up a full timeout again.
@Suite("Sessions that a client has given up", .virtualOnly)
struct AbandonedSessionTests {
    @Test(
        "A master leads again within two seconds after a long outage of the servers", arguments: [20, 60],
        [true, false])
    func master(outageSeconds: Int, opensOwnSessions: Bool) async throws {
        try await TestServer.run { server in
            let (ensemble, terms) = (try EnsembleClient(connectingTo: server.connectString), Mailbox<Void>())
            let master =
                opensOwnSessions
                ? Singleton(connectedTo: server.connectString, at: "/master") : Singleton(ensemble, at: "/master")
            startTask {
                try await master.run { _ in
                    terms.put(())
                    try await OneShot<Void>().wait()
                }
            }
            try await terms.next()
            try await server.interrupt(.seconds(outageSeconds))
            try await expectEnd(within: .seconds(2)) { try await terms.next() }
        }
    }

    @Test("An item that was claimed before a long outage is delivered again within two seconds after it")
    func claim() async throws {
        try await TestServer.run { server in
            let jobs = DistributedQueue<String>(try EnsembleClient(connectingTo: server.connectString), at: "/jobs")
            let deliveries = Mailbox<Void>()
            try await jobs.put("export")
            startTask {
                try await jobs.consume { _ in
                    deliveries.put(())
                    try await OneShot<Void>().wait()
                }
            }
            try await deliveries.next()
            try await server.interrupt(.seconds(20))
            try await expectEnd(within: .seconds(2)) { try await deliveries.next() }
        }
    }

    @Test("A registration's node is replaced before the session that was given up is closed")
    func registration() async throws {
        try await TestServer.run { server in
            let ensemble = try EnsembleClient(connectingTo: server.connectString)
            var registrations: [ServiceRegistration<String>] = []
            for number in 0..<30 {
                let instance = ServiceInstance<String>(service: "shop", id: "\(number)", address: "a")
                registrations.append(try await Services<String>(ensemble, at: "/services").register(instance))
            }
            let old = ensemble.session.sessionID
            try await ensemble.session.create("/old", [], mode: .ephemeral)
            try await server.interrupt(.seconds(20))
            let observer = try await ZooKeeperClient.connect(to: server.connectString)
            try await expectEnd(within: .seconds(3)) {
                repeat {
                    let count = try await observer.children(of: "/services/shop").names.count
                    #expect(count == 30)
                } while try await observer.exists("/old") != nil
            }
            for registration in registrations {
                let owner = try await observer.exists(registration.path)?.ephemeralOwner
                #expect(owner != nil && owner != old)
            }
            await expectEnd(within: .seconds(1)) { await ensemble.close() }
        }
    }

    @Test("A session that was given up stays open while its closure runs, and is closed when that closure ends")
    func runningClosure() async throws {
        try await TestServer.run { server in
            let ensemble = try EnsembleClient(connectingTo: server.connectString)
            let (begun, end) = (OneShot<Void>(), OneShot<Void>())
            let lock = DistributedLock(ensemble, at: "/lock")
            startTask {
                try await lock.withLock { _ in
                    begun.fire(())
                    await end.outcome()
                }
            }
            try await begun.wait()
            try await server.interrupt(.seconds(20))
            let error = await #expect(throws: ZooKeeperError.self) { try await lock.acquire(timeout: .seconds(5)) }
            #expect(error?.code == .deadlineExceeded && error?.isUnavailable == false)
            end.fire(())
            try await expectEnd(within: .milliseconds(500)) { _ = try await lock.acquire() }
        }
    }

    @Test("Closing a session that was given up does not shorten the lock delay")
    func lockDelay() async throws {
        try await TestServer.run { server in
            let ensemble = try EnsembleClient(connectingTo: server.connectString)
            let lock = DistributedLock(ensemble, at: "/lock", lockDelay: .seconds(5))
            let grant = try await lock.acquire()
            try await server.interrupt(.seconds(20))
            #expect(try await expectEnd(within: .seconds(7)) { _ = try await lock.acquire() } >= .seconds(5))
            #expect(grant.loss != nil)
        }
    }
}
