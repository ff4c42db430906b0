import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing

@Suite(.live) struct PollerTests {
    @Test("The poller reports a descriptor for as long as it is ready, and only for the registered interest")
    func levels() throws {
        var poller = try SystemPoller()
        defer { poller.close() }
        let (left, right) = try Socket.pair()
        defer { left.close() }
        try poller.add(left.descriptor, key: 42, interest: .readable)
        try poller.wait(until: .start)
        #expect(poller.eventCount == 0)
        _ = right.send([1], from: 0)
        for _ in 0..<2 {
            try poller.wait(until: .distantFuture)
            #expect(poller.eventCount == 1)
            #expect(poller.event(at: 0) == PollEvent(key: 42, readiness: .readable))
        }
        try poller.update(left.descriptor, key: 43, from: .readable, to: .writable)
        try poller.wait(until: .distantFuture)
        #expect(poller.event(at: 0) == PollEvent(key: 43, readiness: .writable))
        try poller.update(left.descriptor, key: 43, from: .writable, to: [])
        try poller.wait(until: .start)
        #expect(poller.eventCount == 0)
        right.close()
        try poller.update(left.descriptor, key: 43, from: [], to: .readable)
        try poller.wait(until: .distantFuture)
        #expect(poller.event(at: 0).readiness.contains(.readable))
        poller.remove(left.descriptor, interest: .readable)
        try poller.wait(until: .start)
        #expect(poller.eventCount == 0)
    }

    @Test("With an empty interest, the poller reports a connection reset but not incoming bytes")
    func reset() throws {
        var poller = try SystemPoller()
        defer { poller.close() }
        let listener = try Socket.listen(on: .loopback(port: 0))
        defer { listener.close() }
        let near = try Socket.stream(.ipv4)
        defer { near.close() }
        _ = try near.connect(to: try #require(listener.localAddress))
        try poller.add(listener.descriptor, key: 1, interest: .readable)
        while poller.eventCount == 0 { try poller.wait(until: .distantFuture) }
        poller.remove(listener.descriptor, interest: .readable)
        guard case .accepted(let far, _) = listener.accept() else {
            Issue.record("nobody has connected")
            return
        }
        try poller.add(near.descriptor, key: 2, interest: [])
        _ = far.send([1], from: 0)
        try poller.wait(until: .start)
        #expect(poller.eventCount == 0)
        far.reset()
        while poller.eventCount == 0 { try poller.wait(until: .distantFuture) }
        #expect(poller.event(at: 0) == PollEvent(key: 2, readiness: .broken))
    }

    @Test("The waker ends the poller's wait from another thread, also if it is signalled before the wait")
    func wakes() throws {
        var poller = try SystemPoller()
        defer { poller.close() }
        let waker = poller.waker
        waker.signal()
        try poller.wait(until: .distantFuture)
        #expect(poller.eventCount == 0)
        for _ in 0..<20 {
            let thread = try ThreadHandle(name: "waker") { waker.signal() }
            try poller.wait(until: .distantFuture)
            thread.join()
        }
    }

    @Test("The poller's wait returns without events when a future or past deadline is reached")
    func deadlines() throws {
        var poller = try SystemPoller()
        defer { poller.close() }
        // Shrinking, growing and past deadlines.
        for milliseconds: Int64 in [5, 3, 8, 0, -5, 2] {
            let deadline = SystemClock.now().advanced(byMilliseconds: milliseconds)
            while SystemClock.now() < deadline { try poller.wait(until: deadline) }
            #expect(poller.eventCount == 0)
        }
        try poller.wait(until: .start)
    }
}
