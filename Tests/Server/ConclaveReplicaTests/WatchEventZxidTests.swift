import ConclaveCore
import ConclaveReplica
import ConclaveWire
import Testing

/// Events name the transaction that has fired them.
struct WatchEventZxidTests {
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

    @Test("A watch event carries the zxid of its change, and all events of one multi carry the same zxid")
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

    @Test("A watch event from a follower carries the zxid of its change")
    func follower() throws {
        var pair = LeaderAndLearner()
        let watcher = try pair.connect().id
        let writer = try pair.connect().id
        _ = try pair.perform(.exists(path: "/a", watch: true), on: watcher)
        let change = try pair.perform(.create("/a"), on: writer).header.zxid
        #expect(try Self.zxids(watcher, &pair.learner) == [change])
    }

    @Test("An event for a change that the client missed before setWatches carries no zxid, as on Apache's server")
    func missed() throws {
        var server = MachineHarness()
        let client = try server.connect().id
        let created = try server.perform(.create("/a"), on: client).header.zxid
        _ = try server.perform(.setData(path: "/a", data: [1], version: -1), on: client)
        server.send(.setWatches(SetWatches(relativeZxid: created, data: ["/a"])), on: client)
        #expect(try Self.zxids(client, &server) == [WatcherEvent.unknownZxid])
    }
}
