import ConclaveCore
import ConclaveReplica
import ConclaveWire
import Testing

/// Events name the transaction that has fired them.
struct EventZxidTests {
    /// The zxids in the headers of the events that a connection has got.
    private static func zxids(_ id: ConnectionID, _ server: inout MachineHarness) throws -> [Zxid] {
        var zxids: [Zxid] = []
        while let frame = try server.nextFrame(id) {
            var reader = ByteReader(frame)
            let header = try ReplyHeader(from: &reader)
            if header.xid == ReservedXid.notification { zxids.append(header.zxid) }
        }
        return zxids
    }

    @Test("An event bears the zxid of its change, for every part of a transaction the same")
    func alone() throws {
        var server = MachineHarness()
        let watcher = try server.connect().id
        let writer = try server.connect().id
        _ = try server.perform(.addWatch(path: "/", mode: 1), on: watcher)
        let requests: [ClientRequest] = [
            .create("/a"), .setData(path: "/a", data: [1], version: -1), .multi([.create("/a/b"), .create("/a/c")]),
            .delete(path: "/a/b", version: -1),
        ]
        for (request, events) in zip(requests, [1, 1, 2, 1]) {
            let change = try server.perform(request, on: writer).header.zxid
            #expect(try Self.zxids(watcher, &server) == Array(repeating: change, count: events))
        }
    }

    @Test("So it does at a follower")
    func follower() throws {
        var pair = LeaderAndLearner()
        let watcher = try pair.connect().id
        let writer = try pair.connect().id
        _ = try pair.perform(.exists(path: "/a", watch: true), on: watcher)
        let change = try pair.perform(.create("/a"), on: writer).header.zxid
        #expect(try Self.zxids(watcher, &pair.learner) == [change])
    }

    @Test("A change that a client has missed is told without its zxid, as Apache's server does")
    func missed() throws {
        var server = MachineHarness()
        let client = try server.connect().id
        let created = try server.perform(.create("/a"), on: client).header.zxid
        _ = try server.perform(.setData(path: "/a", data: [1], version: -1), on: client)
        server.send(.setWatches(SetWatches(relativeZxid: created, data: ["/a"])), on: client)
        #expect(try Self.zxids(client, &server) == [WatcherEvent.unknownZxid])
    }
}
