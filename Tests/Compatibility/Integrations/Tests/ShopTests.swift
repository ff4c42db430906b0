import Foundation
import Recipes
import RecipesTesting
import Testing

@Suite("The manual's service", .timeLimit(.minutes(2)))
struct ShopTests {
    @Test("The manual shows the shop service's source verbatim, which has at most 30 lines below its imports")
    func manual() throws {
        let source = try ExampleService.source("Shop/main.swift")
        #expect(try ExampleService.manual().contains("```\n\(source)```\n"))
        #expect(source[try #require(source.firstRange(of: "\n\n")).upperBound...].count { $0 == "\n" } <= 30)
    }

    @Test("The shop service logs the client's events, and its leader's loop ends and hands over at SIGTERM")
    func leadership() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let first = try WorkerProcess("Shop", arguments: [servers.connectString])
            #expect(try await first.line(with: "connected").contains("info shop"))
            _ = try await first.line(with: "bills")
            let second = try WorkerProcess("Shop", arguments: [servers.connectString])
            let end = try await first.terminate()
            #expect(end.status == 0 && !end.log.contains { $0.contains(" warning ") }, "\(end.log)")
            _ = try await second.line(with: "bills")
            #expect(try await second.terminate().status == 0)
            #expect(try await MasterElection(try await servers.connect(), at: "/billing").leader() == nil)
        }
    }

    @Test("The shop's three consumers with jobs of 4 s stop within 5 s of SIGTERM, and begin no job after it")
    func stop() async throws { try await ExampleService(program: "Shop").expectPromptStop() }

    @Test(
        "The shop's jobs that outlast the limit of the graceful stop are given back, and their deliveries do not count")
    func limit() async throws {
        #expect(try await ExampleService(program: "Shop").stop(jobSeconds: 600).left == [3, 3, 3])
    }
}
