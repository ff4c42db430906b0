import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Gates", .virtual)
struct GateTests {
    @Test(
        "A gate blocks callers until it is opened, or until the session that closed it temporarily ends", .alsoOnSockets
    )
    func gate() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let gate = Gate(client, at: live.path + "/gates/a")
            try await gate.pass()
            try await gate.close(identity: "migration")
            try await gate.close()
            #expect(try await !gate.isOpen())
            await #expect(throws: ZooKeeperError(.deadlineExceeded, path: live.path + "/gates/a")) {
                try await gate.pass(timeout: .milliseconds(20))
            }
            let passing = (0..<5).map { _ in startTask { try await gate.pass() } }
            try await gate.open()
            for task in passing { try await task.value }
            try await gate.open()
            let other = try await live.connect()
            try await Gate(other, at: live.path + "/gates/a").close(whileSessionLasts: true)
            #expect(try await !gate.isOpen())
            await other.close()
            try await gate.pass()
        }
    }
}
