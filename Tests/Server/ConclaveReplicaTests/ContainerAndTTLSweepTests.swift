import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire
import Testing

@testable import ConclaveReplica

/// How a server deletes empty containers and expired TTL nodes.
struct ContainerAndTTLSweepTests {
    private struct Scene {
        var server: MachineHarness
        let client: ConnectionID

        init(containers: Int, _ configure: (inout ServerOptions) -> Void = { _ in }) throws {
            var options = ServerOptions().withoutTurnBudget
            (options.extendedTypes, options.maximumSessionTimeoutMilliseconds) = (true, 3_600_000)
            configure(&options)
            server = MachineHarness(options)
            client = try server.connect(timeout: 3_600_000).id
            for number in 0..<containers { use(NodePath("/\(number)")) }
            server.sync()
        }

        /// Creates a container if it is missing, and creates and deletes a child in it.
        mutating func use(_ container: NodePath) {
            let child = NodePath(container.text + "/lock")
            for request in [
                .create(container, flags: 4), .create(child), ClientRequest.delete(path: child, version: -1),
            ] {
                server.send(request, on: client)
            }
        }

        /// Lets time pass, commits what the server proposes, and returns the number of deletions.
        @discardableResult
        mutating func pass(_ milliseconds: Int64) -> Int {
            server.advance(milliseconds: milliseconds)
            defer { server.sync() }
            return server.unsynced.count { if case .deleteContainer = $0.change { true } else { false } }
        }

        func has(_ path: NodePath) -> Bool { server.machine.tree.find(path) != nil }
    }

    private let slice = NodeSweeper.sliceDeletions.lowerBound

    @Test("With default settings, one sweep deletes all empty containers in slices, and then the server sleeps")
    func slices() throws {
        var scene = try Scene(containers: 2 * slice + 1)
        #expect([59_999, 1, 1, 1].map { scene.pass($0) } == [0, slice, slice, 1])
        #expect(scene.server.machine.nextDeadline.milliseconds(since: scene.server.now) == 59_998)
    }

    @Test("With default settings, a sweep does not pause to keep to Apache's limit of 10,000 deletions a minute")
    func noLimit() throws {
        var scene = try Scene(containers: slice + 1)
        scene.pass(60_000)
        #expect(scene.server.machine.nextDeadline.duration(since: scene.server.now) < .microseconds(10))
    }

    @Test("A sweep proposes no further deletions until its previous slice is committed, and sleeps meanwhile")
    func waitsForCommit() throws {
        var scene = try Scene(containers: slice + 1)
        for milliseconds: Int64 in [60_000, 1, 1] { scene.server.advance(milliseconds: milliseconds) }
        #expect(scene.server.unsynced.count == slice)
        #expect(scene.server.machine.nextDeadline.milliseconds(since: scene.server.now) > 1_000)
    }

    @Test("A sweep's slice deletes as many containers as clients have made transactions since the previous slice")
    func outrunsClients() throws {
        var scene = try Scene(containers: 3 * slice)
        scene.server.advance(milliseconds: 60_000)
        for number in 0..<50 { scene.use(NodePath("/new-\(number)")) }
        scene.server.sync()
        #expect(scene.pass(1) == 150)
    }

    @Test(
        "A sweep keeps to the configured deletions per minute, whether the check interval is short or long",
        arguments: [200, 5_000] as [Int64], [60, 1_200])
    func limit(checkMilliseconds: Int64, perMinute: Int) throws {
        var scene = try Scene(containers: perMinute / 6 + 10) {
            ($0.containerCheckMilliseconds, $0.containerDeletesPerMinute) = (checkMilliseconds, perMinute)
        }
        scene.pass(checkMilliseconds - 50)
        let inTenSeconds = (0..<200).reduce(0) { sum, _ in sum + scene.pass(50) }
        #expect(inTenSeconds == perMinute / 6)
    }

    @Test("A container that is used during a sweep stays until the next sweep", arguments: [false, true])
    func usedMeanwhile(isCommitted: Bool) throws {
        var scene = try Scene(containers: slice + 1)
        scene.pass(60_000)
        scene.use("/0")
        if isCommitted { scene.server.sync() }
        #expect(scene.pass(1) == 0 && scene.has("/0"))
        #expect(scene.pass(60_000) == 1 && !scene.has("/0"))
    }

    @Test("A sweep keeps a TTL node whose renewal, and a container whose replacement, is not yet committed")
    func changesInFlight() throws {
        var scene = try Scene(containers: 1)
        _ = try scene.server.perform(.create("/ttl", flags: 5, timeToLive: 1_000), on: scene.client)
        scene.pass(59_999)
        scene.server.send(.setData(path: "/ttl", data: [1], version: -1), on: scene.client)
        scene.server.send(.delete(path: "/0", version: -1), on: scene.client)
        scene.server.send(.create("/0", flags: 4), on: scene.client)
        #expect(scene.pass(1) == 0 && scene.has("/ttl") && scene.has("/0"))
        #expect(scene.pass(60_000) == 1 && !scene.has("/ttl"))
    }

    @Test("A sweep's slice visits a limited number of nodes, and the next slice continues where it stopped")
    func visits() throws {
        var scene = try Scene(containers: 1)
        for first in stride(from: 0, to: NodeSweeper.sliceVisits, by: 512) {
            for number in first..<first + 512 {
                scene.server.send(.create(NodePath("/unused-\(number)"), flags: 4), on: scene.client)
            }
            scene.server.sync()
        }
        #expect([60_000, 0].map { scene.pass($0) } == [0, 1])
    }
}
