import ConclaveConsensus
import ConclaveCore
import ConclaveTree
import ConclaveWire
import Testing

@testable import ConclaveReplica

/// What Apache's Java and C clients, kazoo and go-zookeeper conclude from a reply must be true.
@Suite("Replies as other clients understand them")
struct ForeignClientTests {
    @Test("A follower reports every read to its leader, because clients that read send no pings")
    func readsAtFollower() throws {
        var pair = LeaderAndLearner()
        let (id, session) = try pair.connect()
        for _ in 0..<5 {
            pair.advance(milliseconds: 1)
            _ = try pair.perform(.exists(path: "/", watch: false), on: id)
            #expect(pair.learner.machine.takeTouches().map(\.session) == [session.session])
        }
    }

    @Test(
        "A connect response delayed by stalled disks restarts the session's timeout, or reports its expiry",
        arguments: [3_000, 5_000] as [Int64])
    func delayedResponse(stallMilliseconds: Int64) throws {
        var ring = try ReplicaRing(apart: false, tick: 500, ensemble: { $0.syncLimit = 20 })
        ring.advance(milliseconds: 3_000)
        let followers = ring.ids.filter { ring.role($0) == .follower }
        let (first, created) = try ring.greet(followers[0], .new(timeout: 4_000))
        let session = try #require(created)
        ring.send(.create("/1", flags: 1), xid: 1, on: first, at: followers[0])
        for id in ring.ids { ring.stopDisk(id) }
        ring.send(.create("/2"), xid: 2, on: first, at: followers[0])
        let (second, _) = try ring.greet(followers[1], .again(session))
        ring.advance(milliseconds: stallMilliseconds)
        #expect(try ring.welcome(second) == nil)
        for id in ring.ids { ring.resumeDisk(id) }
        ring.advance(milliseconds: 20)
        let isAlive = stallMilliseconds < 4_000
        #expect(try ring.welcome(second)?.timeoutMilliseconds == (isAlive ? 4_000 : 0))
        ring.advance(milliseconds: 3_900)
        #expect(ring.shows(1, at: followers[1]) == isAlive)
    }

    @Test("A new session's timeout starts at its connect response, however long the disk has taken")
    func delayedCreation() throws {
        var server = MachineHarness()
        let id = server.open()
        server.handshake(id, .new())
        server.advance(milliseconds: 9_000)
        server.sync()
        let session = try #require(try server.connectResponse(id)).session
        server.advance(milliseconds: 9_999)
        server.sync()
        #expect(server.machine.tree.sessions[session] != nil)
    }

    @Test(
        "A multi that only Conclave refuses has the error in its result list too, where the C client reads it",
        arguments: [ZooKeeperError.Code.badArguments, .invalidACL])
    func refusedMulti(code: ZooKeeperError.Code) throws {
        var options = ServerOptions()
        (options.sizes, options.access.openNodes) = (SizeLimits(requestBytes: 2_000), .refuse)
        var server = MachineHarness(options)
        let id = try server.connect().id
        server.send(.multi([.create("/a", [UInt8](repeating: 1, count: code == .invalidACL ? 1 : 3_000))]), on: id)
        var reader = ByteReader(try #require(try server.nextFrame(id)))
        let header = try ReplyHeader(from: &reader)
        #expect(header.error == code)
        #expect(SizeRefusal(header, reader)?.limit == (code == .invalidACL ? nil : 2_000))
        #expect(try ReplyBody.decode(for: .multi, from: &reader) == .multi([.failed(code)]))
    }

    @Test("A connection is closed if its watches cannot be restored, because clients ignore that error")
    func watchesBeyondBudget() throws {
        var options = ServerOptions()
        options.watchBudget.pathsPerWatcher = 1
        var server = MachineHarness(options)
        let id = try server.connect().id
        var watches = SetWatches(relativeZxid: .zero)
        watches.exist = ["/a", "/b"]
        server.send(.setWatches(watches), on: id, xid: ReservedXid.setWatches)
        #expect(server.closed[id] != nil && server.notes.contains { $0.kind == .requestRefused })
    }
}
