import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Worker slots", .virtual)
struct WorkerSlotsTests {
    @Test("Workers get the lowest free slot numbers, and a released number is reused", .alsoOnSockets)
    func lowest() async throws {
        try await Live.run { live in
            let slots = WorkerSlots(try await live.connect(), at: live.path, count: 3, identity: "us")
            let others = WorkerSlots(try await live.connect(), at: live.path, count: 3, identity: "them")
            let first = try await slots.acquire()
            let second = try await others.acquire()
            let third = try await slots.acquire(timeout: .zero)
            #expect([first.number, second.number, third.number] == [0, 1, 2])
            #expect(first.token < second.token && second.token < third.token)
            #expect(try await others.tryAcquire() == nil)
            await #expect(throws: ZooKeeperError(.deadlineExceeded, path: live.path)) {
                try await slots.acquire(timeout: .zero)
            }
            let holders = try await slots.holders()
            #expect(holders.map(\.number) == [0, 1, 2])
            #expect(holders.map(\.identity) == ["us", "them", "us"])
            #expect(holders.map(\.token) == [first.token, second.token, third.token])
            await second.release()
            #expect(try await slots.acquire().number == 1)
            try await third.guarded([.check(third.path)])
            await third.release()
            await #expect(throws: ZooKeeperError(.holdLost, path: third.path)) { try await third.guarded([]) }
        }
    }

    @Test("Concurrent workers never share a slot number, and all of them get a slot")
    func exclusive() async throws {
        try await Live.run { live in
            let clients = [try await live.connect(), try await live.connect(), try await live.connect()]
            let held = Shared(Set<Int>())
            let served = Shared(0)
            try await withThrowingTaskGroup { group in
                for worker in 0..<12 {
                    let slots = WorkerSlots(clients[worker % 3], at: live.path, count: 3)
                    group.addTask {
                        for _ in 0..<3 {
                            try await slots.withSlot { slot in
                                #expect(held.change { $0.insert(slot.number).inserted })
                                try await clients[0].sync()
                                held.change { _ = $0.remove(slot.number) }
                            }
                            served.change { $0 += 1 }
                        }
                    }
                }
                try await group.waitForAll()
            }
            #expect(served.value == 36)
        }
    }

    @Test("S7: a slot acquire that is cancelled at any step leaves no holder, and the slot is free")
    func cancelled() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let rival = WorkerSlots(try await live.connect(), at: live.path, count: 1)
            for isContended in [false, true] {
                for step in 1... {
                    let slots = WorkerSlots(client, at: live.path, count: 1)
                    let taken = isContended ? try await rival.acquire() : nil
                    let task = OneShot<Task<Void, any Error>>()
                    let trigger = StepTrigger(at: step) { try? await task.wait().cancel() }
                    let attempt = startTask {
                        do {
                            try await trigger.observe { try await slots.acquire() }.release()
                        } catch let error as ZooKeeperError where error.code == .cancelled {
                            // The other way out is the release of a number that was granted in the last moment.
                        }
                    }
                    task.fire(attempt)
                    await taken?.release()
                    try await attempt.value
                    await slots.waitUntilClean()
                    #expect(try await rival.holders().isEmpty, "cancelled at step \(step)")
                    let next = try #require(try await rival.tryAcquire(), "cancelled at step \(step)")
                    await next.release()
                    guard trigger.hasFired else { break }
                }
            }
        }
    }

    @Test("A worker acquires exactly one slot when its connection fails at any step")
    func lostConnections() async throws {
        try await Live.run { live in
            let (client, relay) = try await LostConnectionTests.relayed(live)
            defer { relay.stop() }
            let observer = WorkerSlots(try await live.connect(), at: live.path, count: 4)
            for fault in LostConnectionTests.Fault.allCases {
                for step in 1... {
                    let slots = WorkerSlots(client, at: live.path, count: 4)
                    let trigger = StepTrigger(at: step) {
                        fault == .droppedConnection ? relay.drop() : relay.loseNextAnswer()
                    }
                    let slot = try await trigger.observe { try await slots.acquire() }
                    #expect(try await observer.holders().map(\.token) == [slot.token], "\(fault) at step \(step)")
                    await slot.release()
                    await slots.waitUntilClean()
                    guard trigger.hasFired else { break }
                }
            }
        }
    }

    @Test("S9: a session expiry at any step ends the slot acquire or the hold, and frees the slot")
    func expiredAnywhere() async throws {
        try await Live.run { live in
            let rival = WorkerSlots(try await live.connect(), at: live.path, count: 1)
            for step in 1... {
                let client = try await live.connect()
                let slots = WorkerSlots(client, at: live.path, count: 1)
                let trigger = StepTrigger(at: step) {
                    do { try await Live.expire(client) } catch { Issue.record(error) }
                }
                do {
                    let slot = try await trigger.observe { try await slots.acquire() }
                    if trigger.hasFired {
                        async let poked: Void = Live.poke(client)
                        #expect(try await slot.lost() != nil, "expired at step \(step)")
                        await poked
                    } else {
                        await slot.release()
                    }
                } catch let error as ZooKeeperError {
                    #expect(error.isSessionOver && trigger.hasFired, "expired at step \(step): \(error)")
                }
                await slots.waitUntilClean()
                let next = try #require(try await rival.tryAcquire(), "expired at step \(step)")
                await next.release()
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test("A session expiry frees a worker's slot for the next waiter, and notifies the holder")
    func expired() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let slots = WorkerSlots(client, at: live.path, count: 1)
            let rival = WorkerSlots(try await live.connect(), at: live.path, count: 1)
            let slot = try await slots.acquire()
            async let next = rival.acquire()
            try await Live.expire(client)
            await Live.poke(client)
            #expect(try await slot.lost() == .sessionOver)
            #expect(try await next.number == 0)
            await #expect(throws: ZooKeeperError.self) { try await slots.acquire() }
        }
    }
}
