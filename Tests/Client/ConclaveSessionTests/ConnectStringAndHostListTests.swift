import ConclaveCore
import ConclaveSession
import Testing

@Suite struct ConnectStringAndHostListTests {
    @Test(
        "Valid connect strings are parsed into hosts with default ports and a chroot",
        arguments: [
            ("a", ["a:2181"], "/"), ("a:1,b:2", ["a:1", "b:2"], "/"), ("a:1/", ["a:1"], "/"),
            (" a:1 , b ", ["a:1", "b:2181"], "/"),
            ("127.0.0.1:2181/shop", ["127.0.0.1:2181"], "/shop"),
            ("[::1]:5,[fe80::1]/a/b", ["[::1]:5", "[fe80::1]:2181"], "/a/b"),
            ("::1", ["[::1]:2181"], "/"), ("a:1,a:1", ["a:1"], "/"),
            ("a:1,b:2,", ["a:1", "b:2"], "/"), (",a:1,, ,b:2,\n", ["a:1", "b:2"], "/"), ("a:1,/shop", ["a:1"], "/shop"),
            ("a/my shop/x", ["a:2181"], "/my shop/x"), ("a/shop:1/b;c", ["a:2181"], "/shop:1/b;c"),
        ] as [(String, [String], String)])
    func valid(_ text: String, _ hosts: [String], _ chroot: String) throws {
        let parsed = try ConnectString(text)
        #expect(parsed.hosts.map(\.description) == hosts)
        #expect(parsed.chroot.path.text == chroot)
    }

    @Test(
        "Malformed connect strings are refused",
        arguments: [
            "", ",", " , /a", "a/x,b/y", "a:", "a:0", "a:65536", "a:x", "[::1", "[::1]5", "a b:1", "a/x/", "a//x",
            "a/./x", ":1",
            "[]:1",
        ])
    func invalid(_ text: String) {
        #expect(throws: ZooKeeperError.self) { try ConnectString(text) }
    }

    @Test(
        "A list with a misplaced chroot, or in another notation, is refused with its right spelling",
        arguments: [
            ("a:1/s,b:2/s", "a:1,b:2/s"), ("a/s/t,b/s/t,c/s/t", "a,b,c/s/t"), ("a:1/s,b:2", "a:1,b:2/s"),
            ("a:1,b:2/s,c", "a:1,b:2,c/s"), ("a:1/s/, b:2/s/", "a:1,b:2/s"), ("a:1/,b:2/", "a:1,b:2"),
            ("[::1]:1/s,[::2]/s", "[::1]:1,[::2]/s"), ("a:1/s;b:2/s", "a:1,b:2/s"), ("a/s b/s", "a,b/s"),
            ("a:1/s b:2", "a:1,b:2/s"), ("a:1/s\nb:2/s\n", "a:1,b:2/s"), ("a:1/s,", "a:1/s"), ("a:1/s;", "a:1/s"),
            ("a:1/s ", "a:1/s"), ("a:1;b:2", "a:1,b:2"), ("a;b", "a,b"), ("a:1 b:2/s", "a:1,b:2/s"),
            (#""a:1,b:2/s""#, "a:1,b:2/s"), ("['a:1', 'b:2']", "a:1,b:2"), ("[a:1, b:2/s]", "a:1,b:2/s"),
            ("zk://a:1,b:2/s", "a:1,b:2/s"), ("zk://a:1,zk://b:2", "a:1,b:2"),
        ])
    func misspelt(_ text: String, _ spelling: String) {
        let error = #expect(throws: ZooKeeperError.self) { try ConnectString(text) }
        #expect(error?.code == .badArguments && error?.message.hasSuffix("; write \"\(spelling)\"") == true)
    }

    @Test(
        "A chroot is added to outgoing paths and removed from incoming paths",
        arguments: [
            ("/", "/a", "/a"), ("/shop", "/", "/shop"), ("/shop", "/a/b", "/shop/a/b"), ("/s/t", "/x", "/s/t/x"),
        ])
    func chroot(_ root: NodePath, _ path: NodePath, _ full: NodePath) {
        let chroot = Chroot(root)
        #expect(chroot.full(path) == full)
        #expect(chroot.visible(full) == path)
        #expect(chroot.visible(full.text) == path.text)
    }

    @Test("A path outside the chroot is unchanged", arguments: ["/shopping", "/zookeeper/config", "/", "/sho"])
    func outside(_ path: NodePath) {
        let chroot = Chroot("/shop")
        #expect(chroot.visible(path) == path)
        #expect(!chroot.contains(path))
    }

    @Test("The path of a sequential node with an empty name keeps its trailing slash under a chroot")
    func sequentialRoot() {
        #expect(Chroot("/shop").fullSequential("/") == "/shop/")
        #expect(Chroot.none.fullSequential("/") == "/")
        #expect(Chroot("/shop").fullSequential("/a-") == "/shop/a-")
    }

    @Test("The host list is shuffled according to the seed, and then repeats in the same order")
    func rotation() throws {
        let hosts = try ConnectString("a,b,c,d,e").hosts
        var orders: Set<[String]> = []
        for seed in 0..<50 {
            var random = SeededRandom(seed: UInt64(seed))
            var list = HostList(hosts, using: &random)
            let round = (0..<5).map { _ in list.takeNext().host }
            #expect(Set(round).count == 5)
            #expect((0..<5).map { _ in list.takeNext().host } == round)
            #expect(list.current.host == round[4])
            #expect(list.other(1)?.host == round[0])
            #expect(list.other(5) == nil)
            orders.insert(round)
        }
        #expect(orders.count > 20)
    }

    @Test("The reconnect backoff pauses once per round of hosts, grows to at most a second, and resets")
    func backoff() {
        var random = SeededRandom(seed: 7)
        var backoff = Backoff()
        #expect(backoff.delay(hosts: 3, using: &random) == 0)
        var pauses: [Int64] = []
        for _ in 0..<30 {
            backoff.failed()
            pauses.append(backoff.delay(hosts: 3, using: &random))
        }
        for (index, pause) in pauses.enumerated() where (index + 1) % 3 != 0 { #expect(pause == 0) }
        let ofRounds = stride(from: 2, to: 30, by: 3).map { pauses[$0] }
        #expect((25...50).contains(ofRounds[0]))
        #expect(ofRounds.allSatisfy { $0 <= 1_000 && $0 > 0 })
        #expect(ofRounds.last.map { $0 >= 500 } == true)
        backoff.lost(after: 1_000)
        #expect(backoff.failures == 0)
    }

    @Test("SequenceRing agrees with an array model under random appends, removals and lookups by number")
    func ring() {
        struct Item: SequenceNumbered {
            let number: UInt64
            var isMarked = false
        }
        var random = SeededRandom(seed: 3)
        var ring = SequenceRing<Item>()
        var model: [Item] = []
        var next: UInt64 = 1
        for _ in 0..<5_000 {
            switch Int.random(in: 0..<6, using: &random) {
            case 0...2:
                next += UInt64.random(in: 1...3, using: &random)
                ring.append(Item(number: next))
                model.append(Item(number: next))
            case 3:
                let popped = ring.popFirst()
                #expect(popped?.number == model.first?.number)
                #expect(popped?.isMarked == model.first?.isMarked)
                if !model.isEmpty { model.removeFirst() }
            case 4:
                let number = UInt64.random(in: 0...next, using: &random)
                let index = model.firstIndex { $0.number == number }
                #expect(ring.update(number) { $0.isMarked = true } == (index != nil))
                if let index { model[index].isMarked = true }
            default:
                ring.removeLast()
                _ = model.popLast()
            }
            #expect(ring.count == model.count)
            #expect(ring.first?.number == model.first?.number)
        }
    }
}
