import ConclaveCore
import Testing

@testable import Recipes

@Suite("Blocks of ids from a counter")
struct CounterBlockTests {
    @Test("An id block yields each of its numbers in order, and then nil")
    func draw() throws {
        var block = try #require(CounterBlock(from: 40, size: 3))
        #expect(block.counterAfter == 43)
        #expect([block.draw(), block.draw(), block.draw(), block.draw()] == [40, 41, 42, nil])
    }

    @Test("The last id block that fits in 64 bits is granted; an overflowing, negative or empty block is refused")
    func limits() throws {
        var last = try #require(CounterBlock(from: .max - 1, size: 1))
        #expect(last.draw() == Int64.max - 1)
        #expect(CounterBlock(from: .max, size: 1) == nil)
        #expect(CounterBlock(from: -1, size: 1) == nil)
        #expect(CounterBlock(from: 0, size: 0) == nil)
    }

    @Test("An id counter is encoded as eight big-endian bytes; empty data is zero, and other lengths are refused")
    func codec() {
        #expect(CounterBlock.encode(0x0102_0304_0506_0708) == [1, 2, 3, 4, 5, 6, 7, 8])
        #expect(CounterBlock.decode([1, 2, 3, 4, 5, 6, 7, 8]) == 0x0102_0304_0506_0708)
        #expect(CounterBlock.decode([]) == 0)
        #expect(CounterBlock.decode([0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF]) == -1)
        for length in [1, 7, 9] { #expect(CounterBlock.decode([UInt8](repeating: 0, count: length)) == nil) }
    }
}
