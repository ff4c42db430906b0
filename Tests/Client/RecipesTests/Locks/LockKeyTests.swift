import ConclaveClient
import ConclaveCore
import RecipeLayouts
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Node names for the keys of locks", .virtual)
struct LockKeyTests {
    private static let uuid = "00000000-0000-4000-8000-000000000000"
    private static let awkward = [
        "", ".", "..", "/", "%", "%%", "%25", "\0", "\u{7F}", "🔒", "\u{E9}", "e\u{301}", "\u{FFF0}", "lock", "lock%",
        "_pin",
        "zookeeper", "handed-over", "0000000001", "_c_\(uuid)-lock-0000000000", "_c_\(uuid)-held-5ms",
        "x-lock--000000001",
        "a__lock__0000000000", "https://example.com/a?b=c", String(repeating: "a", count: 128),
        String(repeating: "a", count: 200), String(repeating: "é", count: 40),
    ]

    @Test(
        "Lock keys are escaped into the node names that the manual specifies",
        arguments: [
            ("account-7", "account-7"), ("ann@example.com", "ann@example.com"), ("a_b~C", "a_b~C"), ("", "%"),
            ("..", "..%"),
            ("https://a/b c", "https%3A%2F%2Fa%2Fb%20c"), ("🔒", "%F0%9F%94%92"), ("100%", "100%25"), ("lock", "lock%"),
            ("12345678", "12345678"), ("123456789", "123456789%"), ("_pin", "_pin%"),
        ])
    func examples(key: String, name: String) {
        #expect(DistributedLock.nodeName(for: key) == name)
    }

    @Test("A lock key of up to 200 characters is kept, and a longer key is abbreviated with its digest")
    func length() {
        let key = String(repeating: "a", count: 200)
        #expect(DistributedLock.nodeName(for: key) == key)
        let digest = "A92EFD82109373E58F9A2056DEE01E807E216CE6075F7051207C0A9F7D666E50"
        #expect(DistributedLock.nodeName(for: key + "a") == "\(key.prefix(128))%%\(digest)%")
    }

    @Test(
        "Different lock keys get different node names that are valid, short and not mistaken for contenders",
        arguments: 1...4 as ClosedRange<UInt64>)
    func properties(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var keys: [String: [UInt8]] = [:]
        func check(_ key: String) -> String {
            let name = DistributedLock.nodeName(for: key)
            #expect(NodeName(name).isPossible && NodePath("/" + name).violation == nil && name.utf8.count <= 201)
            #expect(ContenderName(name) == nil && HoldMarker(name) == nil, "\(name)")
            #expect(keys.updateValue(Array(key.utf8), forKey: name) ?? Array(key.utf8) == Array(key.utf8), "\(name)")
            return name
        }
        for _ in 0..<effort(500, full: 2_000) {
            var pieces: [String] = []
            for _ in 0..<Int.random(in: 0...3, using: &random) {
                let limit: UInt32 = Bool.random(using: &random) ? 128 : 0x2_0000
                let scalar: Unicode.Scalar = Unicode.Scalar(UInt32.random(in: 0..<limit, using: &random)) ?? "0"
                let piece = Self.awkward.randomElement(using: &random) ?? ""
                pieces.append(Bool.random(using: &random) ? String(scalar) : piece)
            }
            // A name that is used as a key is the likeliest to collide with the key that it stands for.
            _ = check(check(pieces.joined()))
        }
    }

    @Test("No lock key maps to a child name that a recipe reserves")
    func reserved() {
        let layouts: [any FixedChildren.Type] = [
            AgreementChild.self, CommandChannelChild.self, ConfigurationChild.self, OnceChild.self,
            PartitionerChild.self,
            ScheduleChild.self, SemaphoreChild.self, WorkerSlotsChild.self, LockingQueueChild.self,
            QueueStateChild.self,
        ]
        func names<Layout: FixedChildren>(_: Layout.Type) -> [String] { Layout.allCases.map(\.rawValue) }
        let others = [
            ContenderMarks.firstComeName, HandOver.recordName, RecipeMarks.pinName, DoubleBarrierNodes.readyName,
        ]
        for name in layouts.flatMap({ names($0) }) + others {
            #expect(DistributedLock.nodeName(for: name) == name + "%")
        }
    }

    @Test("Locks for unusual keys can all be held together, and do not block the lock at their parent")
    func onServer() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            var grants: [LockGrant] = []
            for key in Self.awkward + [String(repeating: "x", count: effort(1_100, full: 1_100_000))] {
                let lock = DistributedLock(client, at: live.path + "/" + DistributedLock.nodeName(for: key))
                grants.append(try #require(try await lock.tryAcquire()))
            }
            #expect(try await DistributedLock(client, at: live.path).tryAcquire() != nil)
            #expect(grants.allSatisfy { $0.isHeld })
        }
    }
}
