import ConclaveCore
import ConclaveWire
import Testing

@testable import ConclaveReplica

@Suite("Lists of ephemeral nodes")
struct EphemeralListTests {
    @Test(
        "A prefix is compared as plain text, unless it is blank or the root between blanks, as on Apache's server",
        arguments: [
            ("/", 2), ("", 2), (" ", 2), ("/\0", 2), (" / ", 2), ("/a", 1), ("/a ", 0), ("//", 0), ("/ /", 0),
        ])
    func prefix(text: String, count: Int) throws {
        var server = MachineHarness(ServerOptions())
        let client = try server.connect().id
        for path in ["/ab", "/b"] as [NodePath] { _ = try server.perform(.create(path, flags: 1), on: client) }
        let reply = try server.perform(.getEphemerals(prefix: NodePath(utf8: Array(text.utf8))), on: client)
        guard case .names(let found) = reply.body else { throw MachineHarness.HarnessError.noReply }
        #expect(found.count == count)
    }
}
