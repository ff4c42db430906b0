import ConclaveSystem
import ConclaveTransport
import Synchronization
import TestLanes
import Testing

@testable import ConclaveAdmin

@Suite(.live) struct SamplerTests {
    @Test("A measurement that hangs blocks no caller, is not started again, and is reported once it ends")
    func hanging() async throws {
        let loop = try EventLoop(name: "sampler")
        defer { loop.shutdown() }
        let (disk, begun) = (BlockingQueue<Int>(limit: 1), OneShot<Void>())
        defer { disk.close() }
        let calls = Atomic(0)
        let sampler = await loop.perform {
            let sampler = Sampler(on: loop, timeoutMilliseconds: 10) {
                calls.add(1, ordering: .relaxed)
                begun.fire(())
                return disk.receive()
            }
            return LoopConfined(sampler, on: loop)
        }
        func ask() async -> [Int]? {
            let answer = OneShot<[Int]?>()
            loop.submit { sampler.withValue { sampler in sampler.refresh { answer.fire(sampler.last) } } }
            return await answer.outcome()
        }
        for _ in 0..<3 { #expect(await ask() == nil) }
        await begun.outcome()
        let count = calls.load(ordering: .relaxed)
        #expect(count == 1)
        disk.send(7)
        try await until { await ask() != nil }
        #expect(await ask() == [7])
    }
}
