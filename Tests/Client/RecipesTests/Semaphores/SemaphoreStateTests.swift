import ConclaveClient
import ConclaveCore
import Testing

@testable import Recipes

@Suite("A semaphore's decisions from one listing")
struct SemaphoreStateTests {
    private typealias Names = SampleNames
    private typealias Place = SemaphoreState.Place

    private static let leases = [Names.other(1, "lease-"), Names.other(2, "lease-")]

    private static func picture(
        _ queue: [String], _ leases: [String], limit: SemaphorePlan.Limit = .fixed(2), node: [UInt8]? = nil
    ) throws -> SemaphoreState? {
        let plan = SemaphorePlan(path: "/s", limit: limit, identity: "", acl: .open)
        return try SemaphoreState(
            queue: queue, leases: leases, limit: node.map { NodeData(data: $0, stat: .fresh) }, of: plan)
    }

    private static func place(
        _ queue: [String], _ leases: [String], wanting permits: Int = 1, ownHolds: [String] = [],
        limit: SemaphorePlan.Limit = .fixed(2), node: [UInt8]? = nil
    ) throws -> Place {
        let own = try #require(ContenderName(Names.name(5)))
        return try #require(try picture(queue, leases, limit: limit, node: node))
            .place(of: own, wanting: permits, ownHolds: Set(names: ownHolds))
    }

    @Test("The first semaphore waiter is granted only if all its permits are free; the others wait for a predecessor")
    func places() throws {
        let own = Names.name(5)
        #expect(
            try Self.place([own, Names.other(6)], [Self.leases[0]])
                == .free(LeaseLimit(number: 2, isStored: false), version: nil))
        #expect(try Self.place([own], [Self.leases[0]], wanting: 2) == .full)
        #expect(try Self.place([own], Self.leases) == .full)
        let before = try #require(ContenderName(Names.other(4)))
        #expect(try Self.place([before.text, Names.other(2), own], []) == .behind(before))
        #expect(try Self.place([Names.other(4)], []) == .gone)
    }

    @Test("A task that is blocked by its own leases is detected as deadlocked, unless the limit is shared and can rise")
    func ownLeases() throws {
        let queue = [Names.name(5)]
        #expect(try Self.place(queue, Self.leases, ownHolds: Self.leases) == .blocked)
        #expect(try Self.place(queue, Self.leases, ownHolds: [Self.leases[0]]) == .full)
        #expect(try Self.place(queue, Self.leases, wanting: 2, ownHolds: [Self.leases[0]]) == .blocked)
        let shared = SemaphorePlan.Limit.shared("/limit", initially: 1)
        #expect(try Self.place(queue, Self.leases, ownHolds: Self.leases, limit: shared, node: [0, 0, 0, 2]) == .full)
    }

    @Test("The limit in a lease's name is read back, and the names of Curator and earlier releases state none")
    func names() {
        let id = "_c_c0c1a701-0000-4000-8000-000000000004"
        for limit in [LeaseLimit(number: 4, isStored: false), .init(number: .max, isStored: true)] {
            for place in ["", "2-"] {
                #expect(LeaseLimit(lease: "\(id)-\(place)\(limit.text)-lease-0000000005") == limit)
            }
        }
        for head in ["", "\(id)-", "\(id)-2-", "\(id)-max-", "\(id)-max99999999999999999999-"] {
            #expect(LeaseLimit(lease: head + "lease-0000000005") == nil, "\(head)")
        }
    }

    @Test("A task is deadlocked by the lower limit of a lease that it holds, but only waits for another holder's")
    func lowerLimit() throws {
        let (queue, leases) = ([Names.name(5)], [Names.other(1, "max1-lease-")])
        #expect(try Self.place(queue, leases) == .full)
        #expect(try Self.place(queue, leases, ownHolds: leases) == .blocked)
    }

    @Test("A semaphore's tryAcquire needs an empty queue and enough free permits")
    func tries() throws {
        #expect(try #require(try Self.picture(["config"], [Self.leases[0]])).isFree(for: 1))
        #expect(try !#require(try Self.picture([], [Self.leases[0]])).isFree(for: 2))
        #expect(try !#require(try Self.picture([Names.other(1)], [])).isFree(for: 1))
    }

    @Test("A shared semaphore limit is read with its version, may be missing, and must be four big-endian bytes")
    func sharedLimit() throws {
        let shared = SemaphorePlan.Limit.shared("/limit", initially: 1)
        let queue = [Names.name(5)]
        let place = try Self.place(queue, [], limit: shared, node: [0, 0, 0, 1])
        #expect(place == .free(LeaseLimit(number: 1, isStored: true), version: Stat.fresh.version))
        #expect(try Self.picture(queue, [], limit: shared).map { _ in true } == nil)
        for length in [0, 3, 5] {
            #expect(throws: ZooKeeperError(.badConfiguration, path: "/limit")) {
                try Self.picture(queue, [], limit: shared, node: [UInt8](repeating: 0, count: length))
            }
        }
        #expect(SharedLimit.encode(0x0102_0304) == [1, 2, 3, 4])
        #expect(SharedLimit.encode(-1) == [255, 255, 255, 255])
        #expect(try SharedLimit.decode([1, 2, 3, 4], at: "/limit") == 0x0102_0304)
        #expect(try SharedLimit.decode([255, 255, 255, 254], at: "/limit") == -2)
    }
}
