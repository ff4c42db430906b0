import ConclaveCore
import Testing

@testable import ConclaveAdmin

@Suite struct WaitGraphTests {
    /// `a:12:3` is a lock that the sessions 1 and 2 hold and 3 waits for. A capital letter is a semaphore.
    @Test(
        "The wait graph follows holders that wait, and reports a deadlock only for a cycle that no release breaks",
        arguments: [
            ("a:1:2", ""), ("a:1:1", ""), ("b:3:2 a:2:1", "1a2 2b3"), ("a:1:2 b:2:1", "2a1 1b2!"),
            ("a:1:3 b:2:1 c:3:2", "3a1 1b2 2c3!"), ("a:31:2 b:2:1", "2a1 1b2!"), ("A:31:2 b:2:1", "2A1 1b2"),
            ("A:31:2 b:2:13", "2A3 3b2!"), ("a:1:2 b:2:1 c:1:4", "4c1 1b2 2a1!"),
        ])
    func chains(scene: String, expected: String) {
        var graph = WaitGraph()
        for resource in scene.split(separator: " ") {
            let parts = resource.split(separator: ":")
            let parties = parts.map { $0.utf8.map { party(Int($0)) } }
            graph.add(NodePath(String(parts[0])), holders: parties[1], waiters: parties[2], needsAll: parts[0] >= "a")
        }
        let found = graph.chains(limit: 9) { _ in true }.map { chain -> String in
            let links = chain.links.map { String(bytes: $0.waiter.identity + $0.path.utf8 + $0.holder.identity) }
            return links.joined(separator: " ") + (chain.isDeadlock ? "!" : "")
        }
        #expect(found.joined(separator: ", ") == expected)
    }

    @Test("The wait graph is marked as truncated when it gets one party more than its limit", arguments: [0, 1])
    func limit(more: Int) {
        var graph = WaitGraph()
        graph.add("/a", holders: [party(0)], waiters: (1..<(HTTPLimits.waits.value + more)).map(party), needsAll: true)
        #expect(graph.isCut == (more == 1))
    }

    private func party(_ number: Int) -> WaitGraph.Party {
        WaitGraph.Party(session: SessionID(rawValue: Int64(number)), identity: [UInt8(truncatingIfNeeded: number)])
    }
}
