import ConclaveClient
import ConclaveCore
import Testing

@testable import Recipes

@Suite("The failure detector of heartbeat monitors")
struct FailureDetectorTests {
    static func member(_ name: String, _ version: Int32, czxid: Int64 = 1) -> GroupMember {
        GroupMember(name: name, node: SampleNodes.node("", czxid: czxid, version: version, mtime: Int64(version) * 100))
    }

    static func words(_ changes: [HeartbeatMonitor.Health]) -> [String] { changes.map { "\($0.name) \($0.condition)" } }

    static func judge() -> FailureDetector {
        FailureDetector(suspectAfter: .seconds(3), deadAfter: .seconds(10))
    }

    @Test("A silent member becomes suspect and then dead, and a heartbeat makes it alive again")
    func silence() {
        var judge = Self.judge()
        #expect(Self.words(judge.observe([Self.member("a", 0)], at: .zero)) == ["a alive"])
        #expect(judge.observe([Self.member("a", 1)], at: .seconds(2)).isEmpty)
        #expect(judge.observe([Self.member("a", 1)], at: .milliseconds(4_999)).isEmpty)
        let suspect = judge.observe([Self.member("a", 1)], at: .seconds(5))
        #expect(Self.words(suspect) == ["a suspect"])
        #expect(suspect[0].silence == .seconds(3) && suspect[0].lastBeatMilliseconds == 100)
        #expect(judge.observe([Self.member("a", 1)], at: .seconds(11)).isEmpty)
        #expect(judge.observe([Self.member("a", 1)], at: .seconds(12)).map(\.condition) == [.dead(.silent)])
        #expect(judge.allMembers(at: .seconds(12)).map(\.condition) == [.dead(.silent)])
        #expect(Self.words(judge.observe([Self.member("a", 2)], at: .seconds(13))) == ["a alive"])
    }

    @Test("A member whose node is deleted is dead at once, stays listed, and is alive again when it rejoins")
    func gone() {
        var judge = Self.judge()
        _ = judge.observe([Self.member("a", 0), Self.member("b", 0)], at: .zero)
        let changes = judge.observe([Self.member("b", 1)], at: .seconds(1))
        #expect(changes.map(\.name) == ["a"] && changes.map(\.condition) == [.dead(.gone)])
        #expect(judge.observe([Self.member("b", 2)], at: .seconds(2)).isEmpty)
        #expect(judge.allMembers(at: .seconds(2)).map(\.condition) == [.dead(.gone), .alive])
        let back = judge.observe([Self.member("a", 0, czxid: 9), Self.member("b", 3)], at: .seconds(3))
        #expect(back.map(\.condition) == [.alive] && back[0].member.incarnation == Zxid(rawValue: 9))
    }

    @Test("Time during which the monitor could not observe the group does not count as a member's silence")
    func gap() {
        var judge = Self.judge()
        _ = judge.observe([Self.member("a", 0)], at: .zero)
        _ = judge.observe([Self.member("a", 0)], at: .seconds(2))
        #expect(judge.observe([Self.member("a", 0)], at: .seconds(100), afterGap: true).isEmpty)
        #expect(judge.observe([Self.member("a", 0)], at: .milliseconds(100_999)).isEmpty)
        #expect(judge.observe([Self.member("a", 0)], at: .seconds(101)).map(\.condition) == [.suspect])
    }

    @Test("A failure detector without timeouts declares a member dead only when its node is deleted")
    func noBeats() {
        var judge = FailureDetector(suspectAfter: nil, deadAfter: nil)
        _ = judge.observe([Self.member("a", 0)], at: .zero)
        #expect(judge.observe([Self.member("a", 0)], at: .seconds(1_000_000)).isEmpty)
        #expect(judge.observe([], at: .seconds(1_000_001)).map(\.condition) == [.dead(.gone)])
    }

    @Test("A failure detector remembers only the last 1,000 departed members")
    func memory() {
        var judge = Self.judge()
        let limit = FailureDetector.memoryLimit
        _ = judge.observe([Self.member("m0", 0)], at: .zero)
        _ = judge.observe((1...limit).map { Self.member("m\($0)", 0) }, at: .zero)
        #expect(judge.allMembers(at: .zero).count == limit + 1)
        _ = judge.observe([], at: .zero)
        let names = Set(judge.allMembers(at: .zero).map(\.name))
        #expect(names.count == limit && !names.contains("m0") && names.contains("m\(limit)"))
    }
}
