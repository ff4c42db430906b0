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

    @Test(
        "Closing a gate throws if its present closing could end sooner than the call asks", arguments: [false, true],
        [false, true])
    func shorterClosing(isTemporary: Bool, isSameSession: Bool) async throws {
        try await Live.run { live in
            let first = try await live.connect()
            try await Gate(first, at: live.path).close(whileSessionLasts: true)
            let gate = Gate(isSameSession ? first : try await live.connect(), at: live.path)
            if isTemporary, isSameSession { return try await gate.close(whileSessionLasts: true) }
            await #expect(throws: ZooKeeperError(.nodeExists, path: live.path)) {
                try await gate.close(whileSessionLasts: isTemporary)
            }
        }
    }

    @Test("An opening whose reply is lost does not undo another client's next closing")
    func openedOnce() async throws {
        try await Live.run { live in
            let (relay, other) = (try Relay(), Gate(try await live.connect(), at: live.path))
            defer { relay.stop() }
            let (gate, hasDeleted) = (
                Gate(try await live.connect(to: relay.connectString), at: live.path), Shared(false)
            )
            try await other.close()
            try await ClientStep.$observer.withValue({ step in
                guard step.contains("delete"), !hasDeleted.value else { return }
                if step.hasPrefix("send") { return relay.loseNextAnswer() }
                hasDeleted.change { $0 = true }
                await #expect(throws: Never.self) { try await other.close() }
            }) { try await gate.open() }
            #expect(try await !other.isOpen() && hasDeleted.value)
        }
    }
}
