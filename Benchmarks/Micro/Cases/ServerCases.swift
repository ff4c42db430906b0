import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// A server that stands alone, without sockets, on a log in memory, with one session.
private struct SampleServer {
    var replica: ReplicaMachine
    var performer: StoragePerformer<MemoryDisk>
    var output = ReplicaOutput()
    let connection: ConnectionID
    let moment = Moment(Instant(milliseconds: 1_000_000), WallTime(milliseconds: 1_700_000_000_000))
    /// Stands in for the log's thread, if there is one: it is of a later epoch, and so covers every transaction.
    private var receipt: DurableReceipt?
    private(set) var sentBytes = 0

    init() throws {
        var store = Store(disk: MemoryDisk(), dataDirectory: "/data", logDirectory: "/data")
        var target = EmptyTarget()
        _ = try store.recover(into: &target)
        let server = ServerMachine(options: ServerOptions(), tree: DataTree(), commandWords: [], at: moment)
        replica = ReplicaMachine(alone: server, now: moment.now)
        performer = StoragePerformer(store, for: replica)
        replica.handle(.start, at: moment)
        connection = replica.connectionOpened(
            peer: "127.0.0.1:4000", peerAddress: "127.0.0.1", at: moment)
        var writer = ByteWriter()
        writer.writeConnectFrame(
            ConnectRequest(
                lastZxidSeen: .zero, timeoutMilliseconds: 30_000, session: .none,
                password: [UInt8](repeating: 0, count: 16), readOnly: false))
        try deliver(writer.bytes)
        let create = CreateRequest(
            path: "/bench", data: Sample.value, acl: .open, mode: .persistent, wantsStat: false)
        try deliver(Sample.frame(.create(create)))
        guard sentBytes > 60 else { throw MicroError("the server opened no session") }
    }

    /// One turn of a server's loop: bytes in, log, receipt, bytes out.
    mutating func deliver(_ bytes: [UInt8]) throws {
        replica.received(bytes.span, on: connection, at: moment)
        replica.handle(.turn, at: moment)
        repeat {
            output.removeAll()
            replica.takeOutput(into: &output, endsTurn: true)
            for request in output.storage {
                if let report = try perform(request) { replica.handle(.stored(report), at: moment) }
            }
            for id in output.flushable { replica.flush(id) { bytes, _ in sentBytes += bytes.count } }
        } while !output.storage.isEmpty
    }

    /// From now on only the work of the loop's thread is done.
    mutating func stopLogging() throws {
        receipt = try performer.store.append(LogBatch([Proposal(.sampleSet(Zxid(epoch: 1, counter: 1)))]))
    }

    private mutating func perform(_ request: StorageRequest) throws -> StorageReport? {
        guard let receipt else { return try performer.perform(request) }
        return .appended(receipt, isSnapshotDue: false, replay: 0)
    }
}

private struct EmptyTarget: RecoveryTarget {
    func beginSnapshot() {}
    func session(_ session: SessionID, timeoutMilliseconds: Int32) {}
    func acl(key: Int64, _ acl: [ACL]) {}
    func node(path: Span<UInt8>, data: Span<UInt8>?, aclKey: Int64, stat: StoredStat) -> Bool { true }
    func endSnapshot(zxid: Zxid, digest: (zxid: Zxid, digest: TreeDigest)?) {}
    func replay(_ transaction: Transaction) {}
}

/// What a request costs a whole server without its sockets and its disk.
let serverCases: [MicroCase] = [
    serverCase("server-get-1", "getData alone in its turn", .getData(path: "/bench", watch: false), at: 1),
    serverCase("server-get-64", "getData among 64 of one turn", .getData(path: "/bench", watch: false), at: 64),
    serverCase(
        "server-set-1", "setData alone in its turn", .setData(path: "/bench", data: Sample.value, version: -1), at: 1),
    serverCase(
        "server-set-64", "setData among 64 of one turn", .setData(path: "/bench", data: Sample.value, version: -1),
        at: 64),
    serverCase(
        "server-loop-set-64", "the same without the log's thread",
        .setData(path: "/bench", data: Sample.value, version: -1),
        at: 64, writesLog: false),
    serverCase(
        "server-multi-8", "ten sets in a multi, among 8 of one turn",
        .multi(Array(repeating: .setData(path: "/bench", data: Sample.value, version: -1), count: 10)), at: 8),
    serverCase(
        "server-create-64", "a sequential create among 64 of one turn",
        .create(CreateRequest(path: "/bench/lock-", data: [], acl: .open, mode: .ephemeralSequential, wantsStat: true)),
        at: 64),
]

private func serverCase(_ name: String, _ text: String, _ request: ClientRequest, at once: Int, writesLog: Bool = true)
    -> MicroCase
{
    let turns = max(8, 256 / once)
    return MicroCase(name, text, operations: turns * once) {
        var server = try SampleServer()
        if !writesLog { try server.stopLogging() }
        let bytes = [UInt8]((0..<once).map { _ in Sample.frame(request) }.joined())
        return {
            let before = server.sentBytes
            for _ in 0..<turns { try server.deliver(bytes) }
            guard server.sentBytes - before >= turns * once * 20 else { throw MicroError("replies are missing") }
        }
    }
}
