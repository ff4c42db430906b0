import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import Recipes
import TestFixtures
import TestLanes
import Testing

@Suite("conclave revoke", .live, .runs(.conclave))
struct RevokeToolTests {
    @Test("`revoke` refuses an election, and leaves the leader's node untouched")
    func revokeElection() async throws {
        try await withServer { server in
            try await withZooKeeperClient(connectedTo: server.connectString) { client in
                let term = try await MasterElection(client, at: "/e").campaign()
                #expect(await ToolFixture(server: server.connectString).run("revoke", "/e").status == 1)
                #expect(try await client.exists(term.path)?.version == 0)
                await term.resign()
            }
        }
    }

    @Test("`revoke` stops a command that holds a lock or lease with --revocable, and leaves other commands running")
    func revoked() async throws {
        try await withServer { server in
            for words in [["lock", "/l"], ["semaphore", "/s", "--limit", "1"]] {
                let tool = ToolFixture(server: server.connectString)
                let started = StartMark()
                defer { started.remove() }
                let script = started.command + "while :; do sleep 0.01; done 2>/dev/null"
                let running = Task {
                    await tool.run(words + ["--revocable", "--identity", "me", "--", "sh", "-c", script])
                }
                try await started.wait()
                let other = ToolFixture(server: server.connectString)
                #expect(await other.run("revoke", words[1]) == .init(status: 0, output: "asked me\n", errors: ""))
                let result = await running.value
                #expect(result.status == 6)
                #expect(result.errors.contains("\(words[1]) is requested by another client; stopping sh"))
                let (second, free) = (StartMark(), StartMark())
                defer { for mark in [second, free] { mark.remove() } }
                let waiting = second.command + "until test -e \(free.path.shellWord); do sleep 0.01; done; exit 7"
                let kept = Task { await tool.run(words + ["--", "sh", "-c", waiting]) }
                try await second.wait()
                #expect(await other.run("revoke", words[1]).status == 0)
                free.set()
                #expect(await kept.value.status == 7)
                let nobody = await other.run("revoke", words[1])
                #expect(nobody == .init(status: 1, output: "", errors: "conclave revoke: nobody holds \(words[1])\n"))
            }
        }
    }
}
