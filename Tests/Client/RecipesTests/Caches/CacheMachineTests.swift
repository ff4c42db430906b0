import ConclaveClient
import ConclaveCore
import Testing

@testable import Recipes

/// Feeds events to a cache's state machine and checks the actions that it returns.
@Suite("The state machine of caches")
struct CacheMachineTests {
    typealias Machine = CacheMachine
    typealias Read = CacheMachine.Read

    static func data(_ text: String, zxid: Int64, czxid: Int64 = 1) -> NodeData {
        var stat = Stat.fresh
        stat.czxid = Zxid(rawValue: czxid)
        stat.mzxid = Zxid(rawValue: zxid)
        return NodeData(data: Array(text.utf8), stat: stat)
    }

    static func cached(_ path: String, _ text: String, zxid: Int64, czxid: Int64 = 1) -> CachedNode {
        let data = data(text, zxid: zxid, czxid: czxid)
        return CachedNode(path: path, bytes: data.bytes, stat: data.stat)
    }

    static func machine(
        _ scope: Machine.Scope, isOneShot: Bool = false, limits: CacheLimits = CacheLimits()
    ) -> Machine {
        Machine(root: "/r", scope: scope, limits: limits, isOneShot: isOneShot)
    }

    static func look(_ path: String, _ listsChildren: Bool = false) -> Read {
        Read(path: path, listsChildren: listsChildren)
    }

    /// A subtree machine that has read `/r` with children `a` and `b`.
    static func filled(_ scope: Machine.Scope = .subtree, isOneShot: Bool = false) -> Machine {
        var machine = machine(scope, isOneShot: isOneShot)
        _ = machine.handle(.armed)
        _ = machine.handle(.read([.found(data("r", zxid: 1), children: ["a", "b"])]))
        let children: [String]? = scope == .subtree ? [] : nil
        _ = machine.handle(
            .read([.found(data("a", zxid: 2), children: children), .found(data("b", zxid: 3), children: children)]))
        return machine
    }

    @Test("A subtree cache reads level by level from the root, and becomes current when no reads remain")
    func fill() {
        var machine = Self.machine(.subtree)
        #expect(machine.handle(.noticed(["/r"])) == [])
        #expect(machine.handle(.armed) == [.read([Self.look("/r", true)])])
        #expect(
            machine.handle(.read([.found(Self.data("r", zxid: 1), children: ["a", "b"])])) == [
                .added(Self.cached("/r", "r", zxid: 1)), .read([Self.look("/r/a", true), Self.look("/r/b", true)]),
            ])
        #expect(
            machine.handle(
                .read([.found(Self.data("a", zxid: 2), children: ["x"]), .missing])) == [
                    .added(Self.cached("/r/a", "a", zxid: 2)), .read([Self.look("/r/a/x", true)]),
                ])
        #expect(
            machine.handle(.read([.found(Self.data("x", zxid: 3), children: [])])) == [
                .added(Self.cached("/r/a/x", "x", zxid: 3)), .becameCurrent,
            ])
    }

    @Test("A children cache holds only the direct children, and a node cache only its node")
    func scopes() {
        var children = Self.machine(.children)
        #expect(children.handle(.armed) == [.read([Self.look("/r", true)])])
        #expect(
            children.handle(.read([.found(Self.data("r", zxid: 1), children: ["a"])])) == [
                .read([Self.look("/r/a")])
            ])
        #expect(
            children.handle(.read([.found(Self.data("a", zxid: 2), children: nil)])) == [
                .added(Self.cached("/r/a", "a", zxid: 2)), .becameCurrent,
            ])
        #expect(children.handle(.noticed(["/r/a/deeper", "/other", "/ra"])) == [])
        var node = Self.machine(.node)
        #expect(node.handle(.armed) == [.read([Self.look("/r")])])
        #expect(node.handle(.read([.missing])) == [.becameCurrent])
        #expect(node.handle(.noticed(["/r/a"])) == [])
        #expect(node.handle(.noticed(["/r"])) == [.read([Self.look("/r")])])
        #expect(
            node.handle(.read([.found(Self.data("r", zxid: 9), children: nil)])) == [
                .added(Self.cached("/r", "r", zxid: 9))
            ])
    }

    @Test("A cache merges repeated notifications for a path, and reads one batch at a time")
    func noticed() {
        var machine = Self.filled()
        #expect(machine.handle(.noticed(["/r/a", "/r/a"])) == [.read([Self.look("/r/a")])])
        #expect(machine.handle(.noticed(["/r/b", "/r/a", "/r/b"])) == [])
        #expect(
            machine.handle(.read([.found(Self.data("A", zxid: 7), children: nil)])) == [
                .changed(Self.cached("/r/a", "A", zxid: 7)), .read([Self.look("/r/b"), Self.look("/r/a")]),
            ])
        // Nothing new at either.
        #expect(
            machine.handle(
                .read([.found(Self.data("b", zxid: 3), children: nil), .found(Self.data("A", zxid: 7), children: nil)]))
                == [])
    }

    @Test("When a node is deleted, a subtree cache removes it and its descendants, deepest first")
    func gone() {
        var machine = Self.filled()
        #expect(machine.handle(.noticed(["/r/a/x"])) == [.read([Self.look("/r/a/x", true)])])
        #expect(
            machine.handle(.read([.found(Self.data("x", zxid: 5), children: [])])) == [
                .added(Self.cached("/r/a/x", "x", zxid: 5))
            ])
        _ = machine.handle(.noticed(["/r/a"]))
        #expect(
            machine.handle(.read([.missing])) == [
                .removed(Self.cached("/r/a/x", "x", zxid: 5)), .removed(Self.cached("/r/a", "a", zxid: 2)),
            ])
    }

    @Test("A subtree cache adds an unknown parent before the child that it was notified of")
    func orphan() {
        var machine = Self.filled()
        #expect(machine.handle(.noticed(["/r/c/d"])) == [.read([Self.look("/r/c/d", true)])])
        #expect(
            machine.handle(.read([.found(Self.data("d", zxid: 5), children: [])])) == [
                .read([Self.look("/r/c", true)])
            ])
        #expect(
            machine.handle(.read([.found(Self.data("c", zxid: 4), children: ["d"])])) == [
                .added(Self.cached("/r/c", "c", zxid: 4)), .read([Self.look("/r/c/d", true)]),
            ])
    }

    @Test("After a lost connection a cache reads everything again and reports only the differences")
    func resync() {
        var machine = Self.filled()
        _ = machine.handle(.noticed(["/r/a"]))
        #expect(machine.handle(.disconnected) == [.becameStale])
        #expect(machine.handle(.disconnected) == [])
        // The answer of before is late.
        #expect(machine.handle(.read([.missing])) == [])
        #expect(machine.handle(.noticed(["/r/b"])) == [])
        #expect(machine.handle(.armed) == [.read([Self.look("/r", true)])])
        #expect(
            machine.handle(.read([.found(Self.data("r", zxid: 1), children: ["b", "c"])])) == [
                .removed(Self.cached("/r/a", "a", zxid: 2)), .read([Self.look("/r/b", true), Self.look("/r/c", true)]),
            ])
        #expect(
            machine.handle(
                .read([
                    .found(Self.data("b", zxid: 3, czxid: 8), children: []),
                    .found(Self.data("c", zxid: 9), children: []),
                ])) == [
                    .changed(Self.cached("/r/b", "b", zxid: 3, czxid: 8)), .added(Self.cached("/r/c", "c", zxid: 9)),
                    .becameCurrent,
                ])
    }

    @Test("With one-shot watches a cache lists a changed node again and reads only its new children")
    func oneShot() {
        var machine = Self.filled(isOneShot: true)
        #expect(machine.handle(.noticed(["/r"])) == [.read([Self.look("/r", true)])])
        #expect(
            machine.handle(.read([.found(Self.data("r", zxid: 1), children: ["a", "b", "c"])])) == [
                .read([Self.look("/r/c", true)])
            ])
    }

    @Test("With one-shot watches, a child that is missing but listed in the same batch is read again")
    func recreatedChild() {
        var machine = Self.filled(isOneShot: true)
        _ = machine.handle(.noticed(["/r", "/r/a"]))
        let actions = machine.handle(.read([.found(Self.data("r", zxid: 1), children: ["a", "b"]), .missing]))
        #expect(actions == [.removed(Self.cached("/r/a", "a", zxid: 2)), .read([Self.look("/r/a", true)])])
    }

    @Test("A cache reads at most one batch at a time, and overflows beyond its node or byte limit")
    func limits() {
        let most = Machine.batchLimit + 8
        var machine = Self.machine(.children, limits: CacheLimits(nodes: most))
        _ = machine.handle(.armed)
        let names = (0...most).map { "n\($0)" }
        let first = machine.handle(.read([.found(Self.data("", zxid: 1), children: names)]))
        #expect(first == [.read(names.prefix(Machine.batchLimit).map { Self.look("/r/" + $0) })])
        let findings = (0...most).map { Machine.ReadResult.found(Self.data("", zxid: Int64($0) + 2), children: nil) }
        let second = machine.handle(.read(Array(findings.prefix(Machine.batchLimit))))
        #expect(second.last == .read(names.suffix(9).map { Self.look("/r/" + $0) }))
        #expect(machine.handle(.read(Array(findings.suffix(9)))).last == .overflowed)
        #expect(machine.handle(.armed) == [])

        var bytes = Self.machine(.node, limits: CacheLimits(nodes: 1, bytes: 5))
        _ = bytes.handle(.armed)
        #expect(bytes.handle(.read([.found(Self.data("123", zxid: 1), children: nil)])).last == .becameCurrent)
        _ = bytes.handle(.noticed(["/r"]))
        #expect(bytes.handle(.read([.found(Self.data("1234", zxid: 2), children: nil)])).last == .overflowed)
    }

    @Test("A cache that is notified of more paths than its node limit reads again from the root instead")
    func flood() {
        var machine = Self.machine(.subtree, limits: CacheLimits(nodes: 3, bytes: 1_000))
        _ = machine.handle(.armed)
        _ = machine.handle(.noticed((0..<10).map { "/r/\($0)" }))
        #expect(
            machine.handle(.read([.found(Self.data("", zxid: 1), children: [])])) == [
                .added(Self.cached("/r", "", zxid: 1)), .read([Self.look("/r", true)]),
            ])
    }
}
