import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// Checks what continues and what is lost when an `EnsembleClient` replaces its session.
@Suite("EnsembleClient and recipes across sessions", .virtual)
struct EnsembleClientTests {
    private static func run(_ body: @Sendable (Live, EnsembleClient) async throws -> Void) async throws {
        try await Live.run { live in
            let ensemble = try EnsembleClient(connectingTo: LiveServer.servers)
            do {
                try await body(live, ensemble)
                await ensemble.close()
            } catch {
                await ensemble.close()
                throw error
            }
        }
    }

    /// Ends the present session at the servers; returns when the client knows.
    private static func loseSession(of ensemble: EnsembleClient) async throws {
        let session = ensemble.session
        try await Live.expire(session)
        await Live.poke(session)
    }

    private static func error(_ body: () async throws -> Void) async -> ZooKeeperError? {
        do {
            try await body()
            return nil
        } catch {
            return error as? ZooKeeperError
        }
    }

    // MARK: - Sessions

    @Test("An ensemble client without a server throws unreachable, but a lock waits until its own timeout")
    func unreachable() async throws {
        let relay = try Relay()
        relay.stop()
        var options = ZooKeeperClient.Options()
        options.connectTimeout = .milliseconds(200)
        let ensemble = try EnsembleClient(connectingTo: relay.connectString, options: options)
        #expect(await Self.error { try await ensemble.ready() }?.code == .unreachable)
        #expect(
            await Self.error { _ = try await ensemble.session.exists("/") }?.code == .unreachable)
        // A recipe waits as long as it was asked to: longer than one session does.
        let lock = DistributedLock(ensemble, at: "/locks/none")
        let error = await Self.error { _ = try await lock.acquire(timeout: .milliseconds(500)) }
        #expect(error?.code == .deadlineExceeded)
        await ensemble.close()
        #expect(await Self.error { _ = try await ensemble.session.exists("/") }?.code == .closed)
        #expect(await Self.error { _ = try await lock.acquire() }?.code == .closed)
    }

    @Test("An ensemble client refuses an invalid connect string or session timeout when it is created")
    func badArguments() async {
        var options = ZooKeeperClient.Options()
        options.sessionTimeout = .zero
        let error = await Self.error { _ = try EnsembleClient(connectingTo: "a:2181", options: options) }
        #expect(error?.code == .badArguments)
        #expect(await Self.error { _ = try EnsembleClient(connectingTo: "a:port") } != nil)
    }

    @Test("EnsembleClient.run() replaces a lost session, and closes the session when it is cancelled")
    func running() async throws {
        try await Self.run { live, ensemble in
            let service = startTask { try await ensemble.run() }
            try await ensemble.ready()
            let first = ensemble.session
            try await Self.loseSession(of: ensemble)
            try await ensemble.ready()
            #expect(ensemble.session.sessionID != first.sessionID)
            try await ensemble.session.ensurePath(live.path)
            try await ensemble.session.create(live.path + "/held", mode: .ephemeral)
            service.cancel()
            try await service.value
            #expect(ensemble.session.state == .closed)
            #expect(try await live.connect().exists(live.path + "/held") == nil)
        }
    }

    @Test(
        "EnsembleClient.run(until:) closes the session when its closure returns or throws",
        arguments: [false, true])
    func runningUntil(throwing: Bool) async throws {
        try await Self.run { live, ensemble in
            let end = Mailbox<Void>()
            let service = startTask {
                try await ensemble.run {
                    try await end.next()
                    if throwing { throw CancellationError() }
                }
            }
            try await ensemble.ready()
            #expect(ensemble.session.state == .connected)
            end.put(())
            try await service.value
            #expect(ensemble.session.state == .closed)
        }
    }

    @Test("EnsembleClient.run() throws authenticationFailed if the server refuses its credentials")
    func refused() async throws {
        var options = ZooKeeperClient.Options()
        options.credentials = [Credential(scheme: "none-of-that-name", secret: [])]
        let ensemble = try EnsembleClient(connectingTo: LiveServer.servers, options: options)
        #expect(await Self.error { try await ensemble.run() }?.code == .authenticationFailed)
        let other = try EnsembleClient(connectingTo: LiveServer.servers, options: options)
        let error = await Self.error { try await other.run { await Heard<Int>().until { _ in false } } }
        #expect(error?.code == .authenticationFailed)
    }

    // MARK: - What goes on

    @Test("A lock waiter continues on the next session, while a holder loses its lock with the session")
    func locks() async throws {
        try await Self.run { live, ensemble in
            let path = live.path + "/lock"
            let other = try await DistributedLock(live.connect(), at: path).acquire()
            let lock = DistributedLock(ensemble, at: path)
            let waiter = startTask { try await lock.acquire() }
            while try await lock.contenders().count < 2 {}
            try await Self.loseSession(of: ensemble)
            await other.release()
            let grant = try await waiter.value
            #expect(grant.isHeld)
            #expect(grant.session == ensemble.session.sessionID)

            try await Self.loseSession(of: ensemble)
            #expect(try await grant.lost() == .sessionOver)
            #expect(!grant.isHeld)
            let next = try await lock.acquire()
            #expect(next.token > grant.token)
            await next.release()
        }
    }

    @Test("A leader whose session expires campaigns again on the next session and gets a higher token")
    func election() async throws {
        try await Self.run { live, ensemble in
            let terms = Mailbox<FencingToken>()
            let election = MasterElection(ensemble, at: live.path + "/master")
            let service = startTask {
                try await election.run { term in
                    terms.put(term.token)
                    _ = try await term.lost()
                    return .competeAgain
                }
            }
            let first = try await terms.next()
            try await Self.loseSession(of: ensemble)
            #expect(try await terms.next() > first)
            service.cancel()
            _ = await service.result
        }
    }

    @Test("A service registration and a group membership return on the next session, and subscribers see the rejoin")
    func registrations() async throws {
        try await Self.run { live, ensemble in
            let services = Services<[String: String]>(ensemble, at: live.path + "/services")
            let registration = try await services.register(ServiceInstance(service: "a", address: "h", port: 1))
            let group = Group(ensemble, at: live.path + "/group")
            let membership = try await group.join(as: "me")
            var changes = group.changes.makeAsyncIterator()
            #expect(try await changes.next()?.members.map(\.name) == ["me"])
            let lost = ensemble.session.sessionID

            try await Self.loseSession(of: ensemble)
            var member = try await group.members().first
            while member == nil || member?.session == lost { member = try await group.members().first }
            #expect(member?.session == ensemble.session.sessionID)
            while try await services.instances(of: "a").isEmpty {}
            #expect(registration.isRegistered)
            #expect(membership.isMember)
            #expect(try await changes.next()?.joined.map(\.name) == ["me"])
            try await membership.update([7])
            #expect(try await changes.next()?.members.first?.payload == [7])
            await registration.release()
            await membership.leave()
            #expect(try await group.members().isEmpty)
            #expect(try await services.instances(of: "a").isEmpty)
        }
    }

    /// The second session in the place of the first, when that is over.
    private struct TwoSessions: SessionSource {
        let first: ZooKeeperClient
        let second: ZooKeeperClient

        var session: ZooKeeperClient { first.state.isOver ? second : first }
    }

    @Test("A registration ends as replaced if another client has registered its id while its session was lost")
    func takenID() async throws {
        try await Live.run { live in
            let relay = try Relay()
            defer { relay.stop() }
            let first = try await live.connect(
                to: relay.connectString, options: .init(sessionTimeout: Live.shortSessionTimeout))
            let sessions = TwoSessions(first: first, second: try await live.connect())
            let services = Services<[String: String]>(sessions, at: live.path)
            let registration = try await services.register(
                ServiceInstance(service: "a", id: "1", address: "old", port: 1))
            // Gone for the servers before the client knows.
            relay.stop()
            try await Live.expire(first)
            let other = try await Services<[String: String]>(live.connect(), at: live.path).register(
                ServiceInstance(service: "a", id: "1", address: "new", port: 1))
            #expect(try await registration.ended() == .replaced)
            #expect(try await services.instances(of: "a").map(\.address) == ["new"])
            await other.release()
        }
    }

    @Test("A singleton restarts on the next session of an ensemble client, and throws on a closed client")
    func singleton() async throws {
        try await Self.run { live, ensemble in
            let terms = Mailbox<FencingToken>()
            let service = startTask {
                try await Singleton(ensemble, at: live.path + "/one").run { term in
                    terms.put(term.token)
                    _ = try await term.lost()
                }
            }
            let first = try await terms.next()
            try await Self.loseSession(of: ensemble)
            #expect(try await terms.next() > first)
            service.cancel()
            _ = await service.result

            let client = try await live.connect()
            await client.close()
            let over = await Self.error { try await Singleton(client, at: live.path + "/two").run { _ in } }
            #expect(over?.code == .closed)
        }
    }

    @Test("A configuration subscription and a node cache deliver new values after the session is replaced")
    func following() async throws {
        try await Self.run { live, ensemble in
            let path = live.path + "/value"
            let value = SharedConfiguration<String>(ensemble, at: path)
            try await value.publish("one")
            var updates = value.updates.makeAsyncIterator()
            #expect(try await updates.next()?.value == "one")
            let cache = NodeCache(ensemble, at: path)
            try await cache.ready()

            try await Self.loseSession(of: ensemble)
            #expect(value.lastKnownGood?.value == "one")
            try await SharedConfiguration<String>(live.connect(), at: path).publish("two")
            #expect(try await updates.next()?.value == "two")
            for try await _ in cache.changes where cache.status == .current && cache.node?.bytes == Array("two".utf8) {
                break
            }
        }
    }

    @Test("A consumer continues on the next session and receives its unfinished item again")
    func consumer() async throws {
        try await Self.run { live, ensemble in
            let queue = DistributedQueue<String>(ensemble, at: live.path + "/queue")
            try await queue.put("job")
            let deliveries = Mailbox<Int>()
            let service = startTask {
                try await queue.consume { delivery in
                    deliveries.put(delivery.count)
                    if delivery.count == 1 { _ = try await delivery.lost() }
                }
            }
            #expect(try await deliveries.next() == 1)
            try await Self.loseSession(of: ensemble)
            #expect(try await deliveries.next() == 2)
            while try await queue.count() > 0 {}
            service.cancel()
            _ = await service.result
        }
    }

    @Test("A partitioner regains its share on the next session, with a higher token")
    func partitioner() async throws {
        try await Self.run { live, ensemble in
            let shares = Mailbox<FencingToken>()
            let work = Partitioner(
                ensemble, at: live.path + "/work", member: "me", shares: ["a"], settle: .zero)
            let service = startTask {
                try await work.run { share in
                    shares.put(share.token)
                    _ = try await share.grant.lost()
                }
            }
            let first = try await shares.next()
            try await Self.loseSession(of: ensemble)
            #expect(try await shares.next() > first)
            service.cancel()
            _ = await service.result
        }
    }
}
