import ConclaveCore
import ConclaveTree
import ConclaveWire
import TestLanes
import Testing

@testable import ConclaveReplica

@Suite("Lists of children")
struct ChildListTests {
    @Test(
        "Cached lists of children match the tree after every random change, for any cache size",
        arguments: [0, 600, 8 << 20])
    func kept(limit: Int) throws {
        var options = ServerOptions().withoutTurnBudget
        options.childListCacheBytes = limit
        var server = MachineHarness(options)
        let client = try server.connect().id
        var random = SeededRandom(seed: 7)
        var children: [NodePath: Set<String>] = [:]
        for parent in ["/a", "/b", "/c"] as [NodePath] {
            _ = try server.perform(.create(parent), on: client)
            children[parent] = []
        }
        for step in 0..<effort(800, full: 3_000) {
            let parent = (["/a", "/b", "/c"] as [NodePath])[Int.random(in: 0..<3, using: &random)]
            let name = "n\(Int.random(in: 0..<60, using: &random))"
            let path = NodePath("\(parent)/\(name)")
            switch Int.random(in: 0..<8, using: &random) {
            case 0...2:
                let isNew = children[parent, default: []].insert(name).inserted
                let reply = try server.perform(.create(path), on: client)
                #expect(reply.header.error == (isNew ? .ok : .nodeExists))
            case 3:
                let was = children[parent, default: []].remove(name) != nil
                let reply = try server.perform(.delete(path: path, version: -1), on: client)
                #expect(reply.header.error == (was ? .ok : .noNode))
            case 4 where children[parent]?.contains(name) == true:
                // The same set of names, but another node.
                _ = try server.perform(.multi([.delete(path: path, version: -1), .create(path)]), on: client)
            case 5 where step % 50 == 0:
                // A new parent, maybe with the number of the old one.
                let names = children[parent, default: []].sorted()
                let all = names.map { NodePath("\(parent)/\($0)") }
                _ = try server.perform(
                    .multi(all.map { .delete(path: $0, version: -1) } + [.delete(path: parent, version: -1)]),
                    on: client)
                _ = try server.perform(.create(parent), on: client)
                children[parent] = []
            default: break
            }
            let reply = try server.perform(.getChildren2(path: parent, watch: false), on: client)
            guard case .children(let found, _) = reply.body else { throw MachineHarness.HarnessError.noReply }
            #expect(found.count == children[parent]?.count && Set(found) == children[parent])
        }
    }

    @Test("After random changes, a listing that omits other clients' read-lock nodes has all the remaining children")
    func withoutReaders() throws {
        var server = MachineHarness(ServerOptions().withoutTurnBudget)
        let client = try server.connect().id
        var random = SeededRandom(seed: 11)
        _ = try server.perform(.create("/lock"), on: client)
        let kinds = ["__READ__0000000001", "__rlock__0000000002", "__WRIT__0000000003", "__READ__000000004", "held"]
        var children: Set<String> = []
        for _ in 0..<1_500 {
            let (id, kind) = (Int.random(in: 0..<20, using: &random), Int.random(in: 0..<5, using: &random))
            let name = "\(id)-\(kinds[kind])"
            let path = NodePath("/lock/\(name)")
            let isNew = children.remove(name) == nil
            if isNew { children.insert(name) }
            _ = try server.perform(isNew ? .create(path) : .delete(path: path, version: -1), on: client)
            guard Bool.random(using: &random) else { continue }
            let own = "\(Int.random(in: 0..<20, using: &random))-__READ__"
            let hint = ListingHint.withoutReaders(keeping: Array(own.utf8))
            let reply = try server.perform(.getChildren2(path: "/lock", watch: false, hint: hint), on: client)
            guard case .children(let found, let stat) = reply.body else { throw MachineHarness.HarnessError.noReply }
            let expected = children.filter { $0.hasPrefix(own) || !($0.hasSuffix(kinds[0]) || $0.hasSuffix(kinds[1])) }
            #expect(found.sorted() == expected.sorted())
            #expect(stat.numChildren == children.count)
        }
    }

    @Test("A listing of departures has the oldest children with their times, and a count beyond the limit is ignored")
    func departures() throws {
        var server = MachineHarness(ServerOptions().withoutTurnBudget)
        let client = try server.connect().id
        _ = try server.perform(.create("/lock"), on: client)
        for _ in 0..<4 { _ = try server.perform(.create("/lock/n-", flags: 3), on: client) }
        _ = try server.perform(.delete(path: "/lock/n-0000000000", version: -1), on: client)
        func list(_ count: Int32) throws -> [String] {
            let reply = try server.perform(
                .getChildren2(path: "/lock", watch: false, hint: .departures(count)), on: client)
            guard case .children(let found, _) = reply.body else { throw MachineHarness.HarnessError.noReply }
            return found
        }
        let found = try list(2)
        #expect(found.count == 2 && found.last == "n-0000000002/0")
        #expect(found.first?.wholeMatch(of: /n-0000000001\/[1-9][0-9]*/) != nil)
        #expect(try list(ListingHint.departureLimit).count { $0.contains("/") } == 3)
        #expect(try list(ListingHint.departureLimit + 1) == ["n-0000000001", "n-0000000002", "n-0000000003"])
    }

    @Test("A listing without readers still shows the writer after a snapshot has replaced the tree")
    func withoutReadersAfterSnapshot() throws {
        let readers = (10..<30).map { "\($0)-__READ__00000000\($0)" }
        func filled(with names: [String]) throws -> MachineHarness {
            var server = MachineHarness(ServerOptions().withoutTurnBudget)
            let client = try server.connect().id
            _ = try server.perform(.create("/lock"), on: client)
            for name in names { _ = try server.perform(.create(NodePath("/lock/\(name)")), on: client) }
            return server
        }
        func listing(of server: inout MachineHarness) throws -> [String] {
            let request = ClientRequest.getChildren2(path: "/lock", watch: false, hint: .withoutReaders(keeping: []))
            let client = try server.connect().id
            guard case .children(let found, _) = try server.perform(request, on: client).body else {
                throw MachineHarness.HarnessError.noReply
            }
            return found
        }
        var server = try filled(with: readers + ["writer"])
        #expect(try listing(of: &server) == ["writer"])
        // The writer has another slot in this tree, as it may have in a leader's snapshot.
        let other = try filled(with: ["writer"] + readers).machine.tree
        server.machine.stopServing(at: server.moment)
        server.machine.withTree { $0 = other }
        server.machine.startServing(as: .standalone, at: server.moment)
        #expect(try listing(of: &server) == ["writer"])
    }

    @Test("A multiRead whose results exceed the size limit fails with a marshalling error")
    func amplification() throws {
        var options = ServerOptions()
        options.multiReadBytes = 10_000
        var server = MachineHarness(options)
        let client = try server.connect().id
        _ = try server.perform(.create("/a", [UInt8](repeating: 1, count: 4_000)), on: client)
        let read = ClientRequest.getData(path: "/a", watch: false)
        let some = try server.perform(.multiRead([read, read, read]), on: client)
        #expect(some.header.error == .ok)
        let more = try server.perform(.multiRead([read, read, read, read]), on: client)
        #expect(more.header.error == .marshallingError)
    }

    @Test("A listing of free items matches a model, while items and claims come and go in any order")
    func freeItems() throws {
        var server = MachineHarness(ServerOptions().withoutTurnBudget)
        let client = try server.connect().id
        var random = SeededRandom(seed: 12)
        for path: NodePath in ["/q", "/q/_pin", "/q-claims"] { _ = try server.perform(.create(path), on: client) }
        var (present, written): (Set<String>, Set<String>) = ([], [])
        let names = (10..<70).map { "\($0 % 3)-00000000\($0)" }
        func listing(_ count: Int, _ skip: Int) throws -> [String] {
            let hint = ListingHint.free(count: Int32(count), skip: Int32(skip), claimsSuffix: Array("-claims".utf8))
            let reply = try server.perform(.getChildren2(path: "/q", watch: false, hint: hint), on: client)
            guard case .children(let found, _) = reply.body else { throw MachineHarness.HarnessError.noReply }
            return found
        }
        for _ in 0..<1_000 {
            let path = (Bool.random(using: &random) ? "/q/" : "/q-claims/") + names[Int(random.next() % 60)]
            if present.insert(path).inserted {
                _ = try server.perform(.create(NodePath(path)), on: client)
            } else if written.insert(path).inserted {
                _ = try server.perform(.setData(path: NodePath(path), data: [], version: -1), on: client)
            } else {
                _ = (present.remove(path), written.remove(path))
                _ = try server.perform(.delete(path: NodePath(path), version: -1), on: client)
            }
            guard random.next() % 3 == 0 else { continue }
            let free = names.filter {
                present.contains("/q/" + $0) && !present.contains("/q-claims/" + $0)
            }
            let (count, skip) = (Int(1 + random.next() % 30), Int(random.next() % 30))
            #expect(
                try listing(count, skip) == Array(free.dropFirst(skip % max(1, free.count - count + 1)).prefix(count)))
        }
        // A client that may not read the claims learns nothing about them.
        _ = try server.perform(.setACL(path: "/q-claims", acl: [ACL(.write, for: .anyone)], version: -1), on: client)
        #expect(try listing(1, 0).count == 1 + present.count { $0.hasPrefix("/q/") })
    }
}
