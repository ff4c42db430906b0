import ConclaveSystem
import TestLanes
import Testing

@testable import ConclaveClient

@Suite("The thread that writes a session file", .live)
struct TimeLimitedWorkerTests {
    @Test("A job that finishes within the time limit has run when perform returns")
    func prompt() throws {
        let done = Heard<Int>()
        try TimeLimitedWorker(name: "test", limitMilliseconds: 100_000).perform { done.put(1) }
        #expect(done.values == [1])
    }

    @Test("A stalled job does not block its caller, and later jobs run after it in order")
    func stalled() async throws {
        let (disk, done) = (BlockingQueue<Int>(limit: 1), Heard<Int>())
        let worker = try TimeLimitedWorker(name: "test", limitMilliseconds: 5)
        worker.perform { _ = disk.receive() }
        for number in 1...3 { worker.perform { done.put(number) } }
        #expect(done.values.isEmpty)
        disk.close()
        await done.until { $0.count == 3 }
        #expect(done.values == [1, 2, 3])
    }
}
