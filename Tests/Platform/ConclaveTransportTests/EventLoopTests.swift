import ConclaveCore
import ConclaveSystem
import ConclaveTransport
import Synchronization
import TestLanes
import Testing

@Suite(.live) struct EventLoopTests {
    @Test("Submitted work runs on the event loop's thread in the order of submission")
    func submits() async throws {
        try await withLoop { loop in
            let log = Heard<Int>()
            #expect(!loop.isCurrent)
            for number in 0..<3_000 {
                loop.submit {
                    log.put(number)
                    if !loop.isCurrent { log.put(-1) }
                }
            }
            await loop.perform {}
            #expect(log.values == Array(0..<3_000))
        }
    }

    @Test("Work submitted from several threads all runs, in order for each thread")
    func manyThreads() async throws {
        try await withLoop { loop in
            let log = Heard<(thread: Int, number: Int)>()
            let threads = try (0..<4).map { thread in
                try ThreadHandle(name: "submitter") {
                    for number in 0..<1_000 { loop.submit { log.put((thread, number)) } }
                }
            }
            for thread in threads { thread.join() }
            await loop.perform {}
            for thread in 0..<4 {
                #expect(log.values.filter { $0.thread == thread }.map(\.number) == Array(0..<1_000))
            }
        }
    }

    @Test("Timers fire in deadline order, and a cancelled timer never fires and is removed at once")
    func timers() async throws {
        try await withLoop { loop in
            let log = Heard<String>()
            await loop.perform {
                let now = loop.now
                loop.schedule(at: now.advanced(byMilliseconds: 3)) { log.put("third") }
                loop.schedule(at: .start) { log.put("first") }
                loop.schedule(at: now.advanced(byMilliseconds: 1)) { log.put("second") }
                let token = loop.schedule(at: now) { log.put("never") }
                loop.cancel(token)
                loop.cancel(token)
                #expect(loop.load.timers == 3)
            }
            await log.until { $0.last == "third" }
            #expect(log.values == ["first", "second", "third"])
            #expect(await loop.perform { loop.load.timers } == 0)
        }
    }

    @Test("A timer that keeps rescheduling itself for now does not starve submitted work")
    func greedyTimer() async throws {
        try await withLoop { loop in
            let isStopped = Atomic(false)
            await loop.perform { @Sendable () -> Void in
                @Sendable func again() {
                    guard !isStopped.load(ordering: .relaxed) else { return }
                    loop.schedule(at: .start) { again() }
                }
                again()
            }
            await loop.perform {}
            isStopped.store(true, ordering: .relaxed)
        }
    }

    @Test("Work that keeps resubmitting itself does not starve descriptors or timers")
    func greedyWork() async throws {
        try await withLoop { loop in
            let isStopped = Atomic(false)
            @Sendable func again() {
                guard !isStopped.load(ordering: .relaxed) else { return }
                loop.submit { again() }
            }
            again()
            let (left, right) = try Socket.pair()
            let handler = Told()
            let token = try await loop.perform { try loop.watch(left.descriptor, for: .readable, handler: handler) }
            _ = right.send([1], from: 0)
            await handler.log.until { !$0.isEmpty }
            let _: Void = try await awaitCallback { finish in
                loop.submit { loop.schedule(at: loop.now) { finish(()) } }
            }
            isStopped.store(true, ordering: .relaxed)
            await loop.perform {
                loop.remove(token)
                left.close()
            }
            right.close()
        }
    }

    @Test("A beforeWaiting hook runs at the end of each turn of the event loop until it is removed")
    func hooks() async throws {
        try await withLoop { loop in
            let log = Heard<String>()
            let token = await loop.perform { loop.beforeWaiting { log.put("hook") } }
            await loop.perform { log.put("work") }
            await log.until { $0.suffix(2) == ["work", "hook"] }
            await loop.perform { loop.remove(token) }
            let count = log.values.count
            await loop.perform {}
            await loop.perform {}
            #expect(log.values.count == count)
        }
    }

    @Test("A pending event of a removed descriptor reaches neither its handler nor the next user of its slot")
    func staleEvents() async throws {
        try await withLoop { loop in
            let (first, firstPeer) = try Socket.pair()
            let (second, secondPeer) = try Socket.pair()
            let log = Heard<String>()
            // The first handler to run removes the other, and reuses its slot for a descriptor that is not ready.
            let (quiet, quietPeer) = try Socket.pair()
            await loop.perform {
                let tokens = Confined<[WatchToken]>([])
                for (index, socket) in [first, second].enumerated() {
                    let handler = Closures { _ in
                        log.put("told")
                        loop.remove(tokens.value[index])
                        loop.remove(tokens.value[1 - index])
                        _ = try? loop.watch(
                            quiet.descriptor, for: .readable, handler: Closures { _ in log.put("wrong") })
                    }
                    tokens.value.append(try! loop.watch(socket.descriptor, for: .readable, handler: handler))
                }
                // Both are ready before the loop looks again.
                _ = firstPeer.send([1], from: 0)
                _ = secondPeer.send([1], from: 0)
            }
            await log.until { !$0.isEmpty }
            await loop.perform {}
            await loop.perform {}
            #expect(log.values == ["told"])
            _ = quietPeer.send([1], from: 0)
            await log.until { $0.last == "wrong" }
            loop.shutdown()
            await loop.ended()
            for socket in [first, firstPeer, second, secondPeer, quiet, quietPeer] { socket.close() }
        }
    }

    @Test("A watched descriptor is reported for as long as it is ready, according to its current interest")
    func interest() async throws {
        try await withLoop { loop in
            let (left, right) = try Socket.pair()
            let handler = Told()
            let token = try await loop.perform { try loop.watch(left.descriptor, for: [], handler: handler) }
            _ = right.send([1], from: 0)
            await loop.perform {}
            #expect(handler.log.values.isEmpty)
            await loop.perform { loop.update(token, to: .readable) }
            await handler.log.until { $0 == [.readable, .readable, .readable] || $0.count > 3 }
            await loop.perform {
                loop.update(token, to: [.readable, .writable])
                loop.update(token, to: [.readable, .writable])
            }
            // A poller may report both kinds of readiness together, as epoll does, or separately, as kqueue does.
            await handler.log.until { $0.drop { !$0.isWritable }.contains(where: \.isReadable) }
            await loop.perform {
                loop.remove(token)
                loop.remove(token)
                loop.update(token, to: .readable)
                left.close()
                #expect(loop.load.watches == 0)
            }
            right.close()
        }
    }

    @Test("Shutting down an event loop runs all submitted work, notifies descriptor handlers and frees the timers")
    func shutdown() async throws {
        let loop = try EventLoop(name: "ending")
        let (left, right) = try Socket.pair()
        let log = Heard<String>()
        final class Ending: ReadinessHandler {
            let log: Heard<String>
            init(_ log: Heard<String>) { self.log = log }
            func ready(_ readiness: Readiness) {}
            func abandoned() { log.put("abandoned") }
        }
        final class Payload: Sendable {}
        weak var payload: Payload?
        do {
            let held = Payload()
            payload = held
            try await loop.perform { @Sendable [held] in
                _ = try loop.watch(left.descriptor, for: .readable, handler: Ending(log))
                loop.schedule(at: .distantFuture) { _ = held }
                loop.submit {
                    log.put("before")
                    loop.shutdown()
                    loop.submit { loop.submit { log.put("after") } }
                }
            }
        }
        await loop.ended()
        loop.join()
        await log.until { $0.contains("after") }
        #expect(log.values == ["before", "abandoned", "after"])
        #expect(payload == nil)
        #expect(!loop.isCurrent)
        loop.shutdown()
        loop.join()
        left.close()
        right.close()
    }

    @Test("After an event loop has ended, submitted work still runs serially, but watching a descriptor fails")
    func afterTheEnd() async throws {
        let loop = try EventLoop(name: "ended")
        let log = Heard<Int>()
        loop.shutdown()
        await loop.ended()
        await withTaskGroup(of: Void.self) { group in
            for _ in 0..<200 {
                group.addTask {
                    // Not in one step: two at a time would lose some.
                    await loop.perform { log.put(log.values.count) }
                }
            }
        }
        #expect(log.values == Array(0..<200))
        let isCurrent = await loop.perform { loop.isCurrent }
        #expect(isCurrent)
        let error = await loop.perform { () -> SystemError? in
            do throws(SystemError) {
                _ = try loop.watch(.standardInput, for: .readable, handler: Told())
                return nil
            } catch {
                return error
            }
        }
        #expect(error?.errno == .cancelled)
    }

    @Test("No work is lost when an event loop shuts down while several threads submit")
    func racingShutdown() async throws {
        for _ in 0..<20 {
            let loop = try EventLoop(name: "race")
            let count = Atomic(0)
            let threads = try (0..<3).map { _ in
                try ThreadHandle(name: "submitter") {
                    for _ in 0..<200 { loop.submit { count.add(1, ordering: .relaxed) } }
                }
            }
            loop.shutdown()
            for thread in threads { thread.join() }
            await loop.ended()
            await loop.perform {}
            #expect(count.load(ordering: .relaxed) == 600)
        }
    }

    @Test("An event loop that has ended is deallocated")
    func noLeak() async throws {
        weak var leaked: EventLoop?
        do {
            let loop = try EventLoop(name: "short")
            leaked = loop
            await loop.perform {}
            loop.shutdown()
            loop.join()
        }
        #expect(leaked == nil)
    }
}

private final class Told: ReadinessHandler, Sendable {
    let log = Heard<Readiness>()
    func ready(_ readiness: Readiness) { log.put(readiness) }
    func abandoned() {}
}

private final class Closures: ReadinessHandler {
    let body: (Readiness) -> Void
    init(_ body: @escaping (Readiness) -> Void) { self.body = body }
    func ready(_ readiness: Readiness) { body(readiness) }
    func abandoned() {}
}
