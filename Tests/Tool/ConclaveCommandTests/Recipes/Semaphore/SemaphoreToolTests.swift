import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import Recipes
import TestFixtures
import TestLanes
import Testing

@Suite("conclave semaphore", .live, .runs(.conclave))
struct SemaphoreToolTests {
    @Test("`semaphore` runs its command under a lease, and reports how many leases are in use if none is free")
    func semaphore() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            let script = "test \"$CONCLAVE_LOCK_PATH\" = /s && test \"$CONCLAVE_FENCING_TOKEN\" -gt 0 && exit 7"
            #expect(
                await tool.run("semaphore", "/s", "--limit", "2", "--", "sh", "-c", script)
                    == .init(status: 7, output: "", errors: ""))
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            let lease = try await DistributedSemaphore(client, at: "/s", limit: 2, identity: "other").acquire(
                permits: 2)
            for words in [["--try"], ["--timeout", "300ms"], ["--permits", "2", "--try"]] {
                let result = await tool.runPatiently(["semaphore", "/s", "-n", "2"] + words + ["--", "true"])
                #expect(
                    result
                        == .init(
                            status: 4, output: "",
                            errors: "conclave semaphore: no lease of /s is available: 2 of 2 are in use\n"))
            }
            #expect(await tool.run("inspect", "/s").output.hasPrefix("/s: shared by 2, nobody waits\n"))
            await lease.release()
            #expect(await tool.run("inspect", "/s").output == "/s: nobody holds, nobody waits\n")
            #expect(await tool.run("semaphore", "/s", "--", "true").status == 2)
            #expect(await tool.run("semaphore", "/s", "--limit", "-1", "--", "true").status == 2)
            #expect(await tool.run("semaphore", "/s", "--limit", "1", "--set-limit", "--", "true").status == 2)
            #expect(await tool.run("semaphore", "/s", "--limit", "1", "--permits", "2", "--", "true").status == 1)
            await client.close()
        }
    }

    @Test("`semaphore` obeys the lower limit of a holder")
    func otherLimit() async throws {
        try await withServer { server in
            try await withZooKeeperClient(connectedTo: server.connectString) { client in
                let lease = try await DistributedSemaphore(client, at: "/s", limit: 2).acquire(permits: 2)
                let tool = ToolFixture(server: server.connectString)
                let result = await tool.runPatiently(["semaphore", "/s", "--limit", "3", "--try", "--", "true"])
                #expect(result.status == 4)
                await lease.release()
            }
        }
    }

    @Test("`semaphore --limit-node` creates the limit node, updates it with --set-limit, and refuses a malformed one")
    func limitNode() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            #expect(await tool.run("semaphore", "/s", "--limit-node", "/most/of/s", "--", "true").status == 0)
            #expect(try await client.data(at: "/most/of/s").bytes == [0, 0, 0, 1])
            let raise = ["semaphore", "/s", "--limit-node", "/most/of/s", "--limit", "3", "--set-limit"]
            #expect(await tool.run(raise + ["--permits", "3", "--", "true"]).status == 0)
            #expect(try await client.data(at: "/most/of/s").bytes == [0, 0, 0, 3])
            try await client.setData(at: "/most/of/s", to: [1])
            let bad = await tool.run("semaphore", "/s", "--limit-node", "/most/of/s", "--", "true")
            #expect(bad.status == 1 && bad.errors.contains("four bytes"))
            await client.close()
        }
    }
}
