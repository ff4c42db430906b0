import ConclaveCore
import ConclaveSystem
import ConclaveWire
import Foundation
import TestFixtures
import TestLanes
import Testing

@testable import ConclaveAdmin
@testable import ConclaveServer

@Suite(.live) struct AdminPortTests {
    private let root = WatchedServer.superUser

    @Test("Every admin command's answer includes its name, and other requests get Apache's HTTP status codes")
    func commands() async throws {
        try await WatchedServer.run { admin in
            for command in AdminCommand.allCases {
                let answer = try admin.ask("/commands/" + command.rawValue)
                #expect(answer.object["command"] as? String == command.rawValue)
                let fails = [.leader, .setTraceMask, .files, .snapshot, .restore].contains(command)
                #expect(answer.text.contains("\"error\" : null") != fails, "\(answer.text)")
            }
            let statuses = [
                "GET /commands": 200, "GET /commands/x": 200, "GET /commandsx": 404, "POST /commands/ruok": 405,
                "PUT /metrics": 405, "TRACE /commands": 403, "GET /console/node": 403, "GET /console/set": 405,
            ]
            for (line, status) in statuses {
                #expect(try admin.send(line + " HTTP/1.0\n\n").status == status, "\(line)")
            }
            #expect(try admin.send("GET /commands/srst HTTP/1.0\nUser-Agent: Mozilla/5.0\n\n").status == 403)
            #expect(try admin.send("GET /commands/ruok HTTP/1.0\nHost: other.example\n\n").status == 403)
        }
    }

    @Test("Pipelined HTTP requests are answered in order, and a HEAD request gets no body")
    func pipelining() async throws {
        try await WatchedServer.run("admin.commandURL=/") { admin in
            let answer = try admin.send("GET /dirs HTTP/1.1\n\nHEAD /isro HTTP/1.1\n\nGET /ruok HTTP/1.0\n\n")
            #expect(
                answer.text.matches(of: /200 OK|"dirs"|read_only|"ruok"/).map(\.output).joined()
                    == #"200 OK"dirs"200 OK200 OK"ruok""#)
        }
    }

    @Test("An HTTP connection beyond the limit closes the connection that has been idle longest")
    func connectionLimit() async throws {
        try await WatchedServer.run { admin in
            let idle = try (0..<HTTPLimits.connections.value).map { _ in try RawClient(port: admin.port) }
            #expect(try admin.ask("/commands/ruok").status == 200)
            #expect(try idle[0].isClosedWithoutAnswer())
            try idle[1].send(Array("GET /commands/ruok HTTP/1.0\n\n".utf8))
            #expect(try idle[1].text().contains("200 OK"))
        }
    }

    @Test("An idle HTTP connection is closed after admin.idleTimeout")
    func silence() async throws {
        try await WatchedServer.run("admin.idleTimeout=20") { admin in
            let client = try RawClient(port: admin.port)
            #expect(try client.isClosedWithoutAnswer())
        }
    }

    @Test("A server whose admin port is in use starts without that port and warns")
    func portInUse() async throws {
        try await WatchedServer.run { admin in
            var configuration = ServerConfiguration.temporary(dataDirectory: admin.folder + "/other")
            (configuration.adminPort, configuration.metricsPort) = (admin.port, 0)
            let other = try await ZooKeeperServer.start(configuration)
            await other.stop()
            #expect(other.adminPort == nil && other.metricsPort != nil)
            #expect(
                other.startWarnings.contains {
                    $0.hasPrefix("there is no admin port: 127.0.0.1:\(admin.port) is in use")
                })
        }
    }

    @Test("The metrics count clients' connections, reads, writes and bytes, and can be filtered by name")
    func counts() async throws {
        try await WatchedServer.run("maxClientCnxns=1") { admin in
            let client = try RawClient.connected(port: admin.server.port)
            #expect(try admin.metrics("bytes_received_count", "connection_request_count") == [49, 1])
            try client.create("/a")
            try client.perform(.getData(path: "/a", watch: true))
            try client.perform(.delete(path: "/a", version: -1))
            #expect(try RawClient(port: admin.server.port).isClosedWithoutAnswer())
            #expect(try admin.metrics("cnt_readlatency", "cnt_updatelatency", "watch_bytes") == [1, 2, 30])
            #expect(try admin.metrics("connection_rejected", "response_bytes") == [1, 194])
            let chosen = try admin.ask("/metrics?name%5B%5D=updatelatency_count").body
            #expect(chosen.hasPrefix("# HELP updatelatency Milliseconds") && chosen.count { $0 == "\n" } == 3)
            #expect(chosen.hasSuffix("\n# TYPE updatelatency summary\nupdatelatency_count 2\n"))
        }
    }

    @Test(
        "The dump and wchc commands return complete, sorted lists even if they take several turns of the loop",
        arguments: [0, 1])
    func longLists(more: Int) async throws {
        try await WatchedServer.run("forceSync=no") { admin in
            let client = try RawClient.connected(port: admin.server.port)
            let paths = (0..<(ListCommands.sliceCount + more)).map { "/\(1_000 + $0)" }
            for path in paths.reversed() {
                try client.create(NodePath(path), flags: 1)
                try client.perform(.exists(path: NodePath(path), watch: true))
            }
            for (command, key) in ["dump": "session_id_to_ephemeral_paths", "wchc": "session_id_to_watched_paths"] {
                let found = try admin.ask("/commands/" + command).object[key] as? [String: [String]]
                #expect(found == ["\(client.session.session.rawValue)": paths])
            }
        }
    }

    @Test("The snapshot command serves only the super user, and rate-limits a second request")
    func snapshot() async throws {
        try await WatchedServer.run("admin.restore.enabled=false") { admin in
            try RawClient.connected(port: admin.server.port).create("/kept")
            let proofs = [nil, "other x", "x509", "digest super:wrong", "ip", root, root]
            let answers = try proofs.map { try admin.ask("/commands/snapshot", as: $0) }
            #expect(answers.map(\.status) == [401, 401, 401, 403, 403, 200, 429])
            #expect(answers[5].text.contains(/last_zxid: 0x[0-9a-f]+00000002\b/) && answers[5].text.contains("/kept"))
            #expect(try admin.metrics("snap_count", "cnt_snapshottime") == [0, 1])
            #expect(try admin.ask("/commands/restore", as: root, body: []).status == 503)
        }
    }

    @Test("A restore ends all sessions, keeps zxids growing and survives a restart, and a damaged file is refused")
    func restore() async throws {
        try await WatchedServer.run("admin.rateLimiterIntervalInMS=0") { admin in
            let client = try RawClient.connected(port: admin.server.port)
            try client.create("/kept", [1])
            try client.create("/held", flags: 1)
            for _ in 1...2 { #expect(try admin.ask("/commands/snapshot?streaming=false", as: root).status == 200) }
            let names = try FileManager.default.contentsOfDirectory(atPath: admin.folder + "/version-2")
            let name = try #require(names.first { $0.hasPrefix("snapshot.") && $0.hasSuffix("00000003") })
            let zxid = try #require(Int(name.dropFirst("snapshot.".count), radix: 16))
            let file = try PrivateFile.read(admin.folder + "/version-2/" + name, limitBytes: 1 << 20)
            var flipped = file
            flipped[file.count / 2] ^= 1
            for bad in [[], Array(file.dropLast()), flipped] {
                #expect(try admin.ask("/commands/restore", as: root, body: bad).status == 400)
            }
            let head = "POST /commands/restore HTTP/1.1\nAuthorization: \(root)\n"
            #expect(try admin.send(head + "Content-Length: \(HTTPLimits.upload.value + 1)\n\n").status == 413)
            #expect(try admin.send(head + "Transfer-Encoding: chunked\n\nx\n").status == 400)
            #expect(try admin.ask("/commands/restore", as: WatchedServer.anna, body: file).status == 403)
            try client.create("/later")

            #expect(try admin.ask("/commands/restore", as: root, body: file).object["last_zxid"] as? Int == zxid + 2)
            let back = try RawClient(port: admin.server.port)
            try back.handshake(session: client.session)
            #expect(back.session.session == .none)
            try RawClient.connected(port: admin.server.port).create("/after", [2])
            #expect(try admin.metrics("digest_mismatches_count") == [0])
            await admin.server.stop()

            let again = try await ZooKeeperServer.start(admin.server.configuration)
            let reader = try RawClient.connected(port: again.port)
            let paths: [NodePath] = ["/kept", "/after", "/later", "/held"]
            #expect(paths.map { try? reader.data(at: $0) } == [[1], [2], nil, nil])
            #expect(again.startWarnings == [])
            await again.stop()
        }
    }
}
