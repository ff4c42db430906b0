import Foundation
import Recipes
import RecipesTesting
import Testing

@Suite("A Hummingbird service, over HTTP", .serialized, .timeLimit(.minutes(2)))
struct BankTests {
    /// A running process of the service.
    private struct Replica {
        let process: WorkerProcess
        let port: Substring

        init(version: Int, servers: String) async throws {
            process = try WorkerProcess("Bank", arguments: [servers, "\(version)"])
            let line = try await process.line(with: "listening on")
            port = try #require(line.firstMatch(of: /127\.0\.0\.1:(\d+)/)).1
            while try await send("GET", "ready").status != 200 {}
        }

        func send(_ method: String, _ path: String, body: String? = nil) async throws -> (status: Int?, body: String) {
            let options = ["--silent", "--noproxy", "*", "--max-time", "30", "--write-out", "\n%{http_code}\n"]
            let curl = try WorkerProcess(
                "/usr/bin/env",
                arguments: ["curl", "--request", method, "http://127.0.0.1:\(port)/\(path)"] + options
                    + (body.map { ["--data", $0] } ?? []))
            let lines = try await curl.wait().output
            return (lines.last.flatMap { Int($0) }, lines.dropLast().joined())
        }

        /// Returns when the replica's settings have all these members, each written as `"key":value`.
        func until(has members: String...) async throws {
            while true {
                let found = try await send("GET", "settings").body.split { "{},".contains($0) }
                if members.allSatisfy({ found.contains($0[...]) }) { return }
            }
        }
    }

    @Test("The bank service answers 409 for a locked account and 503 in an outage, but still serves its settings")
    func statuses() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let bank = try await Replica(version: 1, servers: servers.connectString)
            let withdrawal = "withdrawals?account=https%3A%2F%2Fexample.com%2Fa"
            #expect(try await bank.send("POST", withdrawal).status == 200)
            while try await bank.send("GET", "leader").body != "true" {}

            let path = "/bank/accounts/" + DistributedLock.nodeName(for: "https://example.com/a")
            let grant = try await DistributedLock(try await servers.connect(), at: path).acquire()
            #expect(try await bank.send("POST", withdrawal).status == 409)
            #expect(try await bank.send("POST", "withdrawals?account=other").status == 200)
            await grant.release()
            #expect(try await bank.send("PUT", "settings/limit/7").status == 200)
            try await bank.until(has: #""limit":7"#)

            await servers.quorum.killAll()
            while try await bank.send("GET", "ready").status != 503 {}
            #expect(try await bank.send("POST", withdrawal).status == 503)
            try await bank.until(has: #""limit":7"#)
            #expect(try await bank.process.terminate().status == 0)
        }
    }

    @Test("The bank service answers 503 to the requests beyond its limit of waiters for one account")
    func throttled() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let bank = try await Replica(version: 1, servers: servers.connectString)
            try await DistributedLock(try await servers.connect(), at: "/bank/accounts/busy").withLock { _ in
                // The requests overlap only if they arrive within the second for which each one waits.
                var statuses: [Int?] = []
                while !statuses.contains(503) {
                    statuses = try await withThrowingTaskGroup { group in
                        for _ in 1...8 {
                            group.addTask { try await bank.send("POST", "withdrawals?account=busy").status }
                        }
                        return try await group.reduce(into: []) { $0.append($1) }
                    }
                    try #require(statuses.allSatisfy { $0 == 409 || $0 == 503 }, "\(statuses)")
                }
            }
        }
    }

    @Test("The bank service has the manual's consumers, its line for Hummingbird and its service group")
    func manual() throws {
        let (page, source) = (try ExampleService.manual(), try ExampleService.source("Bank/Bank.swift"))
        for lines in [/var recipes.*?the work/, /recipes.add \{ try await app.*?\}/, /var group.*?run\(\)/] {
            let shown = try #require(page.firstMatch(of: lines.dotMatchesNewlines())).output
            #expect(source.filter { !$0.isWhitespace }.contains(shown.filter { !$0.isWhitespace }), "\(shown)")
        }
    }

    @Test("The bank's three consumers with jobs of 4 s stop within 5 s of SIGTERM, and begin no job after it")
    func stop() async throws { try await ExampleService(program: "Bank", arguments: ["1"]).expectPromptStop() }

    @Test("Two service versions lose no settings field in a publish, an update and a rollback, and log no warning")
    func rollingDeploy() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let stored = SharedConfiguration<String>(try await servers.connect(), at: "/bank/settings")
            let old = try await Replica(version: 1, servers: servers.connectString)
            #expect(try await old.send("PUT", "settings", body: #"{"limit":200,"fees":{"withdrawal":3}}"#).body == "0")

            let new = try await Replica(version: 2, servers: servers.connectString)
            try await new.until(has: #""limit":200"#, #""withdrawal":3"#, #""transfer":2"#, #""reserve":10"#)
            #expect(try await new.send("PUT", "settings/limit/250").body == "1")
            try await old.until(has: #""limit":250"#)

            func settings(limit: Int) -> String {
                #"{"fees":{"transfer":9,"withdrawal":3},"limit":\#(limit),"reserve":18446744073709551615}"#
            }
            #expect(try await new.send("PUT", "settings", body: settings(limit: 300)).body == "2")
            #expect(try await old.send("PUT", "settings/limit/400").body == "3")
            #expect(try await stored.current()?.value == settings(limit: 400))
            try await new.until(has: #""limit":400"#, #""transfer":9"#, #""reserve":18446744073709551615"#)

            #expect(try await old.send("POST", "settings/rollback/2").body == "4")
            #expect(try await stored.current()?.value == settings(limit: 300))
            try await new.until(has: #""limit":300"#, #""transfer":9"#, #""reserve":18446744073709551615"#)

            for replica in [old, new] {
                let end = try await replica.process.terminate()
                #expect(end.status == 0)
                #expect(end.log.filter { $0.contains(" warning ") || $0.contains(" error ") } == [])
            }
        }
    }
}
