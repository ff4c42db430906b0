import ConclaveClient
import ConclaveCommandKit
import ConclaveServer
import TestFixtures
import TestLanes
import Testing

@Suite("conclave elect", .live, .runs(.conclave))
struct ElectToolTests {
    @Test("`elect --repeat` rejoins after a lost term if it was sent SIGHUP earlier, and exits if it was sent SIGTERM")
    func signalBeforeLoss() async throws {
        try await withServer { server in
            let (tool, log) = (ToolFixture(server: server.connectString), StartMark())
            defer { log.remove() }
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            func endTerm() async throws {
                let name = try #require(try await client.children(of: "/e").names.first { $0.contains("latch-") })
                try await client.delete("/e/\(name)")
            }
            // The job survives both signals, and logs each of its starts.
            let script = "trap '' HUP TERM; echo started >> \(log.path.shellWord); exec sleep 600"
            async let running = tool.run("elect", "/e", "--repeat", "--grace", "0", "--", "sh", "-c", script)
            try await log.lines(1)
            tool.interrupts.deliver(1)
            try await endTerm()
            try await log.lines(2)
            tool.interrupts.deliver(15)
            // systemd can send SIGHUP directly after SIGTERM.
            tool.interrupts.deliver(1)
            try await endTerm()
            #expect(await running.status == ExitCode.holdLost)
            await client.close()
        }
    }
}
