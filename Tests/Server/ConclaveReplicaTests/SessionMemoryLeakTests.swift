import ConclaveCore
import ConclaveTree
import ConclaveWire
import Testing

@testable import ConclaveReplica

/// Finished operations and ended sessions leave nothing behind in a server.
struct SessionMemoryLeakTests {
    /// Counts the elements of every collection in a value, by the path of properties that leads to the collection.
    private static func count(_ value: Any, at path: String, into counts: inout [String: Int]) {
        let mirror = Mirror(reflecting: value)
        let isCollection = [.collection, .dictionary, .set].contains(mirror.displayStyle)
        if isCollection { counts[path, default: 0] += mirror.children.count }
        guard !(value is [UInt8] || value is [UInt32] || value is [UInt64] || value is [Int32]) else { return }
        for child in mirror.children { count(child.value, at: path + "." + (child.label ?? ""), into: &counts) }
    }

    /// Returns the collections of both servers that grow while `round` runs 20 times, after as many runs to warm up.
    private func growing(_ pair: inout LeaderAndLearner, _ round: (inout LeaderAndLearner, Int) throws -> Void) rethrows
        -> [String]
    {
        var counts: [[String: Int]] = [[:], [:]]
        for half in 0..<2 {
            for number in 0..<20 { try round(&pair, 20 * half + number) }
            Self.count(pair.leader.machine, at: "leader", into: &counts[half])
            Self.count(pair.learner.machine, at: "learner", into: &counts[half])
        }
        return counts[1].filter { $0.value >= counts[0][$0.key, default: 0] + 10 }.keys.sorted()
    }

    @Test(
        "Sessions that lock a new key and then close or expire leak no memory on the leader or the follower",
        arguments: [false, true])
    func sessions(expires: Bool) throws {
        var pair = LeaderAndLearner()
        let grown = try growing(&pair) { pair, number in
            let (id, _) = try pair.connect()
            let (key, node) = (NodePath("/key-\(1_000 + number)"), NodePath("/key-\(1_000 + number)/lock"))
            let requests: [ClientRequest] = [
                .create(key, flags: 4), .create(node, flags: 1), .exists(path: node, watch: true),
                .exists(path: NodePath("/missing-\(1_000 + number)"), watch: true), .ping,
            ]
            for request in requests { _ = try pair.perform(request, on: id) }
            if !expires { pair.learner.send(.closeSession, on: id) }
            pair.settle()
            pair.learner.disconnect(id)
            for _ in 0..<3 { pair.advance(milliseconds: 60_000) }
            #expect(pair.leader.machine.tree.sessions.isEmpty && pair.learner.machine.tree.find(key) == nil)
        }
        #expect(grown.isEmpty)
    }

    @Test("Sessions that the leader refuses leak no memory on the follower")
    func refused() {
        var pair = LeaderAndLearner(leader: { $0.sessionLimit = 0 }, learner: { _ in })
        let grown = growing(&pair) { pair, _ in
            let id = pair.learner.open()
            pair.learner.handshake(id, .new())
            pair.settle()
            pair.learner.disconnect(id)
        }
        #expect(grown.isEmpty)
    }
}
