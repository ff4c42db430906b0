import ConclaveAdmin
import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Recipes
import TestFixtures
import TestLanes
import Testing

@Suite struct TopToolTests {
    private func answer(_ mode: String, _ zxid: String, received: Int, latency: String = "1.25") -> WordProbe.Answer {
        .text("Latency min/avg/max: 0/\(latency)/9\nReceived: \(received)\nZxid: 0x\(zxid)\nMode: \(mode)\n")
    }

    /// A look every two seconds.
    private func board(_ looks: [WordProbe.Answer]...) -> TopBoard {
        var board = TopBoard(servers: Array(["a:1", "b:1", "c:1"].prefix(looks[0].count)))
        for (index, look) in looks.enumerated() {
            let moment = Moment(Instant(milliseconds: Int64(index) * 2_000), WallTime(milliseconds: 0))
            board.take(statuses: look, metrics: look.map { _ in .text("") }, at: moment)
        }
        return board
    }

    @Test("`top` shows each server's lag, rates and role changes, in the columns that fit the width")
    func picture() {
        let follower = answer("follower", "200000000", received: 50)
        let board = board(
            [answer("leader", "200000000", received: 0), follower, follower],
            [
                answer("leader", "200000010", received: 100), answer("follower", "20000000a", received: 1),
                .failed("refused"),
            ])
        let expected = """
            a:1 leads epoch 2, 2 of 3 serving

            server  role         zxid         behind  req/s  txn/s  avg ms
            a:1     leader       0x200000010       0     49      8    1.25
            b:1     follower     0x20000000a       6      -      5    1.25
            c:1     unreachable  -                 -      -      -       -

            c:1: refused

            0 s ago  c:1: follower → unreachable
            """
        #expect(board.lines(width: 62, style: .plain).joined(separator: "\n") == expected)
    }

    @Test("`top` does not count its own probes as load, and shows write and sync latencies at a width of 100 columns")
    func idle() {
        var board = TopBoard(servers: ["127.0.0.1:21810"])
        for look in 0..<2 {
            let status = """
                Latency min/avg/max: 0/0.4/9\nReceived: \(1 + 2 * look)\nConnections: 1\nOutstanding: 0
                Zxid: 0x100000000\nMode: follower\nNode count: 5
                """
            board.take(
                statuses: [.text(status)],
                metrics: [.text("zk_p99_updatelatency\t3\nzk_avg_fsynctime\t0.18\nzk_watch_count\t0\n")],
                at: Moment(Instant(milliseconds: Int64(look) * 1_000), WallTime(milliseconds: 0)))
        }
        #expect(board.json.text.contains("\"requestsPerSecond\":0,") && board.json.text.contains("\"connections\":0,"))
        let lines = board.lines(width: 100, style: .plain)
        #expect(lines[2].hasSuffix("write p99  sync ms") && lines[2].count <= 100 && lines[3].hasSuffix("3     0.18"))
    }

    @Test(
        "`top` keeps a server's escape sequences off the terminal, and ignores an impossible latency",
        arguments: ["nan", "1e300", "-1"])
    func nonsense(latency: String) {
        let board = board(
            [answer("x", "0", received: 0)], [answer("\u{1B}[2J", "7fffffffffffffff", received: .max, latency: latency)]
        )
        #expect(!board.lines(width: 500, style: .plain).joined().contains("\u{1B}"))
        #expect(board.json.text.contains("\"averageLatency\":null"))
    }

    @Test("`top` shows a real server and its held lock, and fails if no server is reachable", .live)
    func live() async throws {
        try await withServer { server in
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            let tool = ToolFixture(server: server.connectString)
            let queue = DistributedQueue<String>(client, at: "/q")
            try await queue.put(contentsOf: ["paused", "waiting"])
            try await queue.receive().giveBack(after: .seconds(3_600))
            let result = try await DistributedLock(client, at: "/l").withLock { _ in
                await tool.run("top", "--timeout", "1m")
            }
            await client.close()
            #expect(
                result.status == 0 && result.output.contains("standalone") && result.output.contains(/locks +1 +1 +0/))
            #expect(result.output.contains("queue items: 1 waiting, 0 running, 1 paused, 0 dead"))
        }
        let unused = try ReservedPort(0)
        unused.lend()
        #expect(await ToolFixture(server: "127.0.0.1:\(unused.number)").run("top").status == ExitCode.unreachable)
        withExtendedLifetime(unused) {}
    }
}
