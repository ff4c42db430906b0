import ConclaveConsensus
import ConclaveCore
import ConclaveWire
import Testing

/// Elections whose outcome is known from the reference.
struct WorkedElectionTests {
    @Test("Five servers with empty data, started one after another, are led by the third")
    func oneAfterAnother() throws {
        var table = try ElectionTable(voters: 5)
        table.start(1)
        table.wait(3_000)
        #expect(table.leader(of: 1) == nil)
        table.start(2)
        table.wait(3_000)
        #expect(table.leader(of: 1) == nil && table.leader(of: 2) == nil)
        table.start(3)
        table.wait(1_000)
        #expect((1...3).allSatisfy { table.leader(of: $0) == 3 })
        table.activate(3, epoch: 1)
        table.start(4)
        table.wait(1_000)
        table.start(5)
        table.wait(1_000)
        #expect((1...5).allSatisfy { table.leader(of: $0) == 3 })
        let states = (1...5).map { table.state(of: $0) }
        #expect(states == [.following, .following, .leading, .following, .following])
    }

    @Test("When the leader of four servers dies, the greatest id among the longest histories is elected")
    func leaderDies() throws {
        var table = try ElectionTable(voters: 4)
        table.start(1, 2, 4, zxid: 8, epoch: 1)
        table.wait(1_000)
        #expect(table.leader(of: 4) == 4)
        table.kill(4)
        for (server, zxid) in [(1, 8), (2, 8)] as [(Int64, Int64)] { table.look(server, zxid: zxid, epoch: 1) }
        table.deliver()
        table.start(3, zxid: 7, epoch: 1)
        table.wait(1_000)
        #expect([1, 2, 3].allSatisfy { table.leader(of: $0) == 2 })
        #expect(table.state(of: 2) == .leading)
    }

    @Test("Three servers that start together elect the greatest id")
    func together() throws {
        var table = try ElectionTable(voters: 3)
        table.start(1, 2, 3)
        #expect((1...3).allSatisfy { table.leader(of: $0) == 3 })
    }

    @Test("A server that starts after two of three have elected a leader follows that leader")
    func thirdIsLate() throws {
        var table = try ElectionTable(voters: 3)
        table.start(1, 2)
        table.wait(4_000)
        table.start(3)
        table.wait(1_000)
        #expect((1...3).allSatisfy { table.leader(of: $0) == 2 })
    }

    @Test("A candidate with a newer epoch wins the election against one with a higher zxid")
    func epochBeatsZxid() throws {
        var table = try ElectionTable(voters: 3)
        table.silent = [1, 2, 3]
        table.start(1, zxid: 0x3_0000_0002, epoch: 3)
        table.start(2, zxid: 0x3_0000_0001, epoch: 4)
        table.start(3, zxid: 0x3_0000_0005, epoch: 3)
        table.silent = []
        table.wait(1_000)
        #expect((1...3).allSatisfy { table.leader(of: $0) == 2 })
    }

    @Test("A server of weight 0 is not elected, even if it has the newest history")
    func weightZero() throws {
        var table = try ElectionTable(
            "server.1=h:1:2\nserver.2=h:1:2\nserver.3=h:1:2\ngroup.1=1:2:3\nweight.3=0")
        table.silent = [3]
        table.start(3, zxid: 9, epoch: 9)
        table.start(1, 2)
        table.silent = []
        table.wait(1_000)
        #expect((1...3).allSatisfy { table.leader(of: $0) == 2 })
    }

    @Test("A server whose weight alone is a quorum elects itself, and later servers follow it")
    func heavyServer() throws {
        var table = try ElectionTable(
            "server.1=h:1:2\nserver.2=h:1:2\nserver.3=h:1:2\ngroup.1=1:2:3\nweight.1=3")
        table.start(1)
        table.wait(250)
        #expect(table.leader(of: 1) == 1)
        table.start(2, 3)
        table.wait(1_000)
        #expect((1...3).allSatisfy { table.leader(of: $0) == 1 })
    }

    @Test("With three groups of three, a leader is elected only once two groups each have a majority")
    func groups() throws {
        var table = try ElectionTable(
            (1...9).map { "server.\($0)=h:1:2\n" }.joined() + "group.1=1:2:3\ngroup.2=4:5:6\ngroup.3=7:8:9")
        table.start(1, 2, 3, 4)
        table.wait(1_000)
        #expect(table.leader(of: 4) == nil)
        table.start(5)
        table.wait(1_000)
        #expect([1, 2, 3, 4, 5].allSatisfy { table.leader(of: $0) == 5 })
    }

    @Test("An observer learns the leader from the voters and its own vote never counts")
    func observer() throws {
        var table = try ElectionTable("server.1=h:1:2\nserver.2=h:1:2\nserver.3=h:1:2\nserver.9=h:1:2:observer")
        table.start(1)
        table.start(9, zxid: 99, epoch: 99)
        table.wait(1_000)
        #expect(table.leader(of: 1) == nil && table.leader(of: 9) == nil)
        table.start(2)
        table.wait(200)
        #expect([1, 2].allSatisfy { table.leader(of: $0) == 2 })
        // It asks again after 200, 400, 800 ms.
        table.wait(800)
        #expect(table.leader(of: 9) == 2)
        #expect(table.state(of: 9) == .observing)
    }

    @Test("A server that the configuration does not list follows the elected leader, and its vote does not count")
    func stranger() throws {
        var table = try ElectionTable(voters: 3)
        table.start(7, zxid: 99, epoch: 99)
        table.start(1, 2, 3)
        table.wait(400)
        #expect((1...3).allSatisfy { table.leader(of: $0) == 3 })
        #expect(table.leader(of: 7) == 3)
        #expect(table.state(of: 7) == .following)
    }

    @Test("The only voter of an ensemble elects itself at once")
    func alone() throws {
        var table = try ElectionTable(voters: 1)
        table.start(1)
        #expect(table.state(of: 1) == .leading)
    }

    @Test("A killed leader of three servers is replaced without any wait, in at most eight messages")
    func quickFailover() throws {
        for first in [1, 2] as [Int64] {
            var table = try ElectionTable(voters: 3)
            table.start(1, 2, 3)
            table.activate(3, epoch: 1)
            table.kill(3)
            let before = (table.messages, table.now)
            table.look(first, zxid: 5, epoch: 1)
            table.deliver()
            table.look(3 - first, zxid: 5, epoch: 1)
            table.deliver()
            #expect(table.leader(of: 1) == 2 && table.leader(of: 2) == 2)
            #expect(table.now == before.1)
            #expect(table.messages - before.0 <= 8)
        }
    }

    @Test(
        "Four survivors that notice their leader's death one after another agree on a new leader within 25 ms",
        arguments: [0, 1, 2, 3])
    func quickFailoverOfFive(rotation: Int) throws {
        var table = try ElectionTable(voters: 5)
        table.start(1, 2, 3, 4, 5)
        table.activate(5, epoch: 1)
        table.kill(5)
        for index in 0..<4 {
            let server = Int64((index + rotation) % 4 + 1)
            table.look(server, zxid: server == 2 ? 9 : 8, epoch: 1)
            table.deliver()
        }
        table.wait(25)
        let leaders = (1...4).map { table.leader(of: $0) }
        #expect(leaders == [2, 2, 2, 2] || leaders.allSatisfy { $0 != nil && $0 == leaders[0] })
    }

    @Test("A candidate that dies during the election is not elected")
    func candidateDies() throws {
        var table = try ElectionTable(voters: 5)
        table.start(1, 2)
        table.wait(300)
        table.silent = [4]
        table.start(4, zxid: 9)
        table.silent = []
        table.look(4, zxid: 9, epoch: 0)
        table.deliver()
        table.kill(4)
        table.start(3)
        table.wait(1_000)
        #expect([1, 2, 3].allSatisfy { table.leader(of: $0) == 3 })
    }
}
