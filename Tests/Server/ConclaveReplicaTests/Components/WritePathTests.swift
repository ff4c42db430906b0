import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire
import Testing

@testable import ConclaveReplica

struct WritePathTests {
    private func write(_ random: inout SeededRandom, isPart: Bool = false) -> ClientRequest {
        let path = NodePath(["/", "/a", "/b", "/a/x", "/a/y", "/a/x/z", "/a/", "a"][Int(random.next() % 8)])
        let data = [nil, [], [1, 2, 3], [UInt8](repeating: 9, count: 5_000)][Int(random.next() % 4)]
        let version = Int32(random.next() % 4 / 3) - 1
        switch random.next() % (isPart ? 5 : 7) {
        case 0, 1:
            let operation: OperationCode = random.next() % 2 == 0 ? .create : .create2
            return .create(
                CreateRequest(operation: operation, path: path, data: data, acl: .open, flags: Int32(random.next() % 5))
            )
        case 2: return .setData(path: path, data: data, version: version)
        case 3: return .delete(path: path, version: version)
        case 4:
            return isPart
                ? .check(path: path, version: version) : .setACL(path: path, acl: .open + .readOnly, version: version)
        default: return .multi((0..<random.next() % 4).map { _ in write(&random, isPart: true) })
        }
    }

    @Test(
        "Replies and log are the same however many writes are in flight, and a replay gives the same tree",
        arguments: 1...4 as ClosedRange<UInt64>)
    func pipelining(seed: UInt64) throws {
        let options = ServerOptions().withoutTurnBudget
        var (random, awaited, pipelined) = (SeededRandom(seed: seed), MachineHarness(options), MachineHarness(options))
        let (one, other) = (try awaited.connect().id, try pipelined.connect().id)
        for request in (0..<300).map({ _ in write(&random) }) + [.closeSession] {
            awaited.send(request, on: one)
            awaited.sync()
            pipelined.send(request, on: other)
            if random.next() % 8 == 0 { pipelined.sync(Int(random.next() % 12)) }
        }
        pipelined.sync()
        #expect(awaited.log == pipelined.log && awaited.log.count { $0.digest != nil } > 40)
        for _ in 0...300 {
            let (reply, same) = (try awaited.nextFrame(one), try pipelined.nextFrame(other))
            #expect(reply != nil && reply == same)
        }
        var (replayed, effects) = (DataTree(), TreeEffects())
        for transaction in awaited.log { replayed.apply(transaction, effects: &effects) }
        #expect(effects.digestMismatch == nil && replayed.digest == pipelined.machine.tree.digest)
    }

    @Test("Pending changes stay correct and bounded in number when the write pipeline never drains")
    func sweeps() {
        let tree = DataTree()
        var pending = PendingChanges(on: tree)
        var node = PendingChanges.Node(stat: tree.storedStat(of: NodeIndex(rawValue: 0)))
        func acl(_ number: Int64) -> [ACL] { [ACL(.read, for: Identity(scheme: "sasl", id: "\(number)"))] }
        func place(_ number: Int64) -> PendingChanges.Place {
            let path = NodePath("/\(number)")
            return pending.place(of: path.utf8.span, in: tree)
        }
        let missing = NodePath("/missing")
        let isKnown = pending.knownPlace(of: missing.utf8.span, in: tree) != nil
        #expect(!isKnown && pending.count == 0)
        var (most, wrong) = (0, 0)
        for number: Int64 in 1...10_000 {
            pending.setACL(acl(number), of: &node)
            pending.record(node, at: place(number), by: Zxid(rawValue: number))
            guard number > 100 else { continue }
            pending.applied(through: Zxid(rawValue: number - 100))
            let (applied, oldest) = (place(number - 100), place(number - 99))
            if pending[applied] != nil || pending[oldest].flatMap(pending.acl(of:)) != acl(number - 99) { wrong += 1 }
            most = max(most, pending.count)
        }
        #expect(wrong == 0 && most < 4_200)
    }

    @Test("A proposal's buffer holds less than one buffer size of earlier transactions")
    func buffers() throws {
        var server = MachineHarness()
        let client = try server.connect().id
        var frames = ByteWriter()
        for xid: Int32 in 1...200 {
            frames.writeRequestFrame(
                xid: xid, .setData(path: "/", data: [UInt8](repeating: 1, count: 1_000), version: -1))
        }
        server.machine.received(frames.bytes.span, on: client, at: server.moment)
        var starts: [Int] = []
        while let proposal = server.machine.nextProposal() { starts.append(proposal.range.lowerBound) }
        #expect(starts.count == 200 && starts.count { $0 == 0 } == 7)
        #expect(starts.allSatisfy { $0 < ProposalEncoder.bufferBytes })
    }

    @Test("A member that starts with an ephemeral node of no session leaves its removal to the leader")
    func orphan() {
        var (tree, effects) = (DataTree(), TreeEffects())
        let header = TransactionHeader(
            session: SessionID(rawValue: 9), cxid: 0, zxid: Proposal(1).zxid, timeMilliseconds: 0)
        let create = CreateChange(
            form: .create, path: "/e", data: nil, acl: .open, isEphemeral: true, parentChildCreates: 1)
        tree.apply(Transaction(header: header, change: .create(create)), effects: &effects)
        let moment = Moment(.start, WallTime(milliseconds: 0))
        var server = ServerMachine(options: ServerOptions(), tree: tree, commandWords: [], at: moment)
        server.stopServing(at: moment)
        server.enqueue(Proposal(2))
        server.committed(through: Proposal(2).zxid, at: moment)
        tree.apply(Proposal(2), effects: &effects)
        #expect(server.tree.digest == tree.digest)
    }

    @Test("Creating a quota's usage node returns the data length that the client wrote, as on Apache's server")
    func usageNode() throws {
        var server = MachineHarness()
        let client = try server.connect().id
        _ = try server.perform(.create("/zookeeper/quota/a"), on: client)
        server.send(.create("/zookeeper/quota/a/zookeeper_stats", [1, 2]), on: client)
        server.sync()
        var reply = ByteReader(try #require(try server.nextFrame(client)))
        _ = (try ReplyHeader(from: &reply), try reply.readPath())
        #expect(try reply.readStat().dataLength == 2)
    }

    @Test("A multi with too many operations fails with badArguments on a follower")
    func multiLimit() throws {
        var pair = LeaderAndLearner { $0.multiLimit = 1 }
        let (client, part) = (try pair.connect().id, ClientRequest.check(path: "/", version: -1))
        #expect(try pair.perform(.multi([part]), on: client).header.error == .ok)
        #expect(try pair.perform(.multi([part, part]), on: client).header.error == .badArguments)
    }
}
