import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// A server without sockets, on a log in memory, with one client.
struct SampleServer {
    private(set) var replica: ReplicaMachine
    /// The output of the last turn.
    private(set) var output = ReplicaOutput()
    /// The number of bytes that have been sent to the client.
    private(set) var sentBytes = 0
    private(set) var isServing = false
    private var performer: StoragePerformer<MemoryDisk>
    private var connection: ConnectionID?
    private var moment = Moment(Instant(milliseconds: 1_000_000), WallTime(milliseconds: 1_700_000_000_000))
    /// If set, this receipt answers every storage request in place of the log's thread. It is from a later epoch, so it
    /// covers every transaction.
    private var receipt: DurableReceipt?

    /// The first messages of the client, in order. They open a session and create its node.
    static var opening: [[UInt8]] {
        var writer = ByteWriter()
        writer.writeConnectFrame(
            ConnectRequest(
                lastZxidSeen: .zero, timeoutMilliseconds: 30_000, session: .none,
                password: [UInt8](repeating: 0, count: 16), readOnly: false))
        let create = CreateRequest(path: "/bench", data: Sample.value, acl: .open, mode: .persistent, wantsStat: false)
        return [writer.bytes, Sample.frame(.create(create))]
    }

    init(_ make: (ServerMachine, Instant) -> ReplicaMachine) throws {
        var recovery = Recovery(disk: MemoryDisk(), dataDirectory: "/data", logDirectory: "/data")
        var loader = TreeLoader(options: TreeOptions())
        let store = try recovery.open(into: &loader).store
        var options = ServerOptions()
        options.turnNanoseconds = nil
        replica = make(
            ServerMachine(options: options, tree: DataTree(), commandWords: [], at: moment), moment.now)
        performer = StoragePerformer(store, for: replica)
        handle(.start)
    }

    mutating func handle(_ event: ReplicaEvent) { replica.handle(event, at: moment) }

    mutating func tick(afterMilliseconds milliseconds: Int64) {
        moment = Moment(moment.now.advanced(byMilliseconds: milliseconds), moment.wall)
        handle(.tick)
    }

    /// Receives bytes from the client. The first bytes also open its connection.
    mutating func receive(_ bytes: [UInt8]) {
        let id = connection ?? replica.connectionOpened(peer: "127.0.0.1:4000", peerAddress: "127.0.0.1", at: moment)
        connection = id
        replica.received(bytes.span, on: id, at: moment)
        handle(.turn)
    }

    mutating func receive(_ bytes: [UInt8], on link: LinkID, _ port: PeerPort) {
        replica.received(bytes.span, on: link, port, at: moment)
    }

    /// Carries out the machine's storage requests, and flushes its output to the client.
    /// - Returns: whether more work may follow from that, or from ``output``.
    mutating func endTurn() throws -> Bool {
        output.removeAll()
        replica.takeOutput(into: &output, endsTurn: true)
        let hasWork = !output.storage.isEmpty || !output.actions.isEmpty
        for case .roleChanged(let role) in output.actions { isServing = role.hasQuorum }
        while !output.storage.isEmpty {
            if let report = try performNext() { handle(.stored(report)) }
        }
        for id in output.flushable { replica.flush(id) { bytes, _ in sentBytes += bytes.count } }
        return hasWork
    }

    /// Stops writing the log, so that only the work of the event loop's thread is measured from now on.
    mutating func stopLogging() throws {
        receipt = try performer.store.append(LogBatch([Proposal(.sampleSet(Zxid(epoch: 1, counter: 1)))]))
    }

    /// Performs the next storage request. As in a real server, the request is released before its report is handled.
    @inline(never)
    private mutating func performNext() throws -> StorageReport? {
        let request = output.storage.removeFirst()
        guard let receipt else { return try performer.perform(request) }
        return .appended(receipt, isSnapshotDue: false, replay: 0)
    }
}

extension Sample {
    static var set: ClientRequest { .setData(path: "/bench", data: value, version: -1) }
}

extension MicroCase {
    /// Creates a case that sends a request `once` times in each turn of a server.
    /// - Parameter start: returns a function that delivers bytes to the server, and returns how many bytes the client
    ///   has received so far.
    init(
        _ name: String, _ text: String, sending request: ClientRequest, at once: Int,
        _ start: @escaping @Sendable () throws -> ([UInt8]) throws -> Int
    ) {
        let turns = max(8, 256 / once)
        self.init(name, text, operations: turns * once) {
            let deliver = try start()
            let bytes = [UInt8]((0..<once).map { _ in Sample.frame(request) }.joined())
            var received = try deliver(bytes)
            return {
                let before = received
                for _ in 0..<turns { received = try deliver(bytes) }
                guard received - before >= turns * once * Self.leastReplyBytes else {
                    throw MicroError("\(name): replies are missing, or errors")
                }
            }
        }
    }

    /// The size of the shortest successful reply: length, header and a stat. An error has no stat.
    private static let leastReplyBytes = 4 + 16 + 68
}
