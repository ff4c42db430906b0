import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveWire
import Testing

/// Syncs among other requests of one client, wherever it is connected.
struct SyncOrderTests {
    @Test(
        "A client's syncs and writes are answered in request order on every member, while another client writes",
        arguments: [1, 2, 3, 4] as [ServerID])
    func order(_ server: ServerID) throws {
        var ring = try ReplicaRing(4, apart: false, observers: 1)
        ring.advance(milliseconds: 3_000)
        let (client, _) = try ring.greet(server, .new(timeout: 40_000))
        let (other, _) = try ring.greet(server == 1 ? 2 : 1, .new(timeout: 40_000))
        for stopped in 1...3 { ring.stopDisk(ServerID(rawValue: Int64(stopped))) }
        ring.create(100...100, on: other, at: server == 1 ? 2 : 1)
        ring.send(
            [.sync(path: "/"), .create("/a", []), .sync(path: "/"), .create("/b", [])], from: 1, on: client, at: server)
        ring.send([.create("/c", []), .sync(path: "/")], from: 5, on: client, at: server)
        #expect(try ring.reply(client) == nil)
        for stopped in 1...3 { ring.resumeDisk(ServerID(rawValue: Int64(stopped))) }
        for xid in 1...6 as ClosedRange<Int32> { #expect(try ring.reply(client)?.xid == xid) }
    }
}
