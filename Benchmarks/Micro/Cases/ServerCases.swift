import ConclaveCore
import ConclaveReplica
import ConclaveWire

/// What a request costs a whole server without its sockets and its disk.
let serverCases: [MicroCase] = [
    serverCase("server-get-1", "getData alone in its turn", .getData(path: "/bench", watch: false), at: 1),
    serverCase("server-get-64", "getData among 64 of one turn", .getData(path: "/bench", watch: false), at: 64),
    serverCase("server-set-1", "setData alone in its turn", Sample.set, at: 1),
    serverCase("server-set-64", "setData among 64 of one turn", Sample.set, at: 64),
    serverCase("server-loop-set-64", "the same without the log's thread", Sample.set, at: 64, writesLog: false),
    serverCase(
        "server-multi-8", "ten sets in a multi, among 8 of one turn",
        .multi(Array(repeating: Sample.set, count: 10)), at: 8),
    serverCase(
        "server-create-64", "a sequential create among 64 of one turn",
        .create(CreateRequest(path: "/bench/lock-", data: [], acl: .open, mode: .ephemeralSequential, wantsStat: true)),
        at: 64),
]

private func serverCase(_ name: String, _ text: String, _ request: ClientRequest, at once: Int, writesLog: Bool = true)
    -> MicroCase
{
    MicroCase(name, text, sending: request, at: once) {
        var server = try SampleServer { ReplicaMachine(alone: $0, now: $1) }
        func deliver(_ bytes: [UInt8]) throws -> Int {
            server.receive(bytes)
            while try server.endTurn() {}
            return server.sentBytes
        }
        for bytes in SampleServer.opening { _ = try deliver(bytes) }
        if !writesLog { try server.stopLogging() }
        return deliver
    }
}
